package edge

import (
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/mqedge/mqedge/"

// allowed is who may import whom. Code further down knows nothing of code
// further up, and only edge, the command and the demo see the file format.
var allowed = map[string][]string{
	"cmd/mqedge":         {"admin", "admin/terminal", "configs", "configs/convert", "configs/haproxy", "configs/nginx", "demo", "edge", "edge/doctor", "edge/systemd", "edge/upgrade"},
	"demo":               {"admin", "certs", "certs/ca", "configs", "demo/broker", "demo/hooks", "discovery/gossip", "edge"},
	"demo/broker":        {},
	"demo/hooks":         {},
	"edge":               {"admin", "balancer", "certs", "certs/acme", "configs", "discovery", "discovery/announce", "discovery/dns", "discovery/docker", "discovery/gossip", "edge/cluster", "edge/component", "edge/endpoints", "edge/journal", "edge/limits", "edge/lists", "edge/migrate", "edge/move", "edge/sampler", "edge/sockets", "edge/syslog", "edge/upgrade", "exhook", "exhook/carrier", "exhook/hook", "proxy", "proxy/accesslog", "proxy/admit", "proxy/ports", "proxy/refused", "proxy/relay", "proxy/route", "proxy/web"},
	"edge/cgroup":        {},
	"edge/cluster":       {"balancer", "certs", "certs/acme", "discovery/gossip"},
	"edge/component":     {},
	"edge/endpoints":     {"balancer", "balancer/probe", "discovery", "discovery/announce", "discovery/gossip", "proxy"},
	"edge/journal":       {"edge/syslog"},
	"edge/limits":        {"edge/cgroup"},
	"edge/lists":         {"certs/filestate", "proxy/route"},
	"edge/migrate":       {"edge/cluster", "proxy", "proxy/route"},
	"edge/move":          {"edge/upgrade", "proxy"},
	"edge/sampler":       {"balancer", "discovery/gossip", "edge/journal", "exhook", "proxy"},
	"edge/sockets":       {"edge/upgrade", "proxy"},
	"edge/syslog":        {},
	"edge/systemd":       {},
	"edge/upgrade":       {},
	"edge/doctor":        {"balancer", "balancer/probe", "certs", "certs/acme", "configs", "discovery/announce", "discovery/docker", "edge/cgroup"},
	"admin":              {"balancer", "certs", "certs/acme", "discovery/announce", "discovery/gossip", "edge/cluster", "edge/journal", "edge/limits", "edge/migrate", "edge/upgrade", "exhook", "proxy", "proxy/refused"},
	"admin/admintest":    {"admin", "balancer", "certs", "discovery/announce", "discovery/gossip", "edge/journal", "edge/limits", "edge/upgrade", "exhook", "proxy", "proxy/refused"},
	"admin/terminal":     {"admin", "discovery/announce", "discovery/gossip", "edge/journal", "edge/migrate", "edge/upgrade", "exhook", "proxy", "proxy/refused"},
	"exhook":             {"balancer", "exhook/grpcrelay", "exhook/hook"},
	"exhook/carrier":     {"certs", "exhook", "exhook/grpcrelay", "proxy/relay"},
	"exhook/hook":        {},
	"proxy":              {"balancer", "certs", "proxy/accesslog", "proxy/admit", "proxy/mqtt", "proxy/ports", "proxy/refused", "proxy/relay", "proxy/route", "proxy/web", "proxy/ws"},
	"proxy/accesslog":    {},
	"proxy/admit":        {},
	"proxy/mqtt":         {},
	"proxy/ws":           {"proxy/mqtt"},
	"proxy/web":          {"balancer", "certs", "proxy/accesslog", "proxy/ports", "proxy/relay", "proxy/ws"},
	"proxy/relay":        {"proxy/relay/record"},
	"proxy/relay/record": {},
	"proxy/route":        {"balancer"},
	"proxy/ports":        {},
	"proxy/refused":      {},
	"exhook/grpcrelay":   {},
	"balancer":           {},
	"balancer/probe":     {"balancer", "certs", "proxy/mqtt"},
	"certs":              {"certs/filestate"},
	"certs/filestate":    {},
	"certs/ca":           {},
	"certs/acme":         {"certs/filestate"},
	"configs":            {"certs", "proxy/route"},
	"configs/convert":    {"configs", "proxy/route"},
	"configs/golden":     {"certs/ca", "configs", "configs/convert"}, // for tests
	"configs/haproxy":    {"configs", "configs/convert"},
	"configs/nginx":      {"configs", "configs/convert", "proxy/route"},
	"discovery":          {"balancer"},
	"discovery/announce": {"balancer", "balancer/probe", "discovery/docker", "discovery/gossip"},
	"discovery/dns":      {"balancer"},
	"discovery/docker":   {},
	"discovery/gossip":   {"balancer"},
	"e2e":                {}, // tests only
	"docs":               {}, // tests only
	"deploy":             {}, // tests only
	"deploy/release":     {}, // a module of its own
	"deploy/standin":     {"demo/broker"},
	"deploy/validate":    {},           // tests only, and a module of its own
	"certs/acme/pebble":  {"certs/ca"}, // for tests
}

func TestEveryPackageImportsOnlyWhatItsLayerMay(t *testing.T) {
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		rel, _ := filepath.Rel(root, path)
		if strings.HasPrefix(d.Name(), ".") && rel != "." || d.Name() == "testdata" || rel == "bench" {
			return fs.SkipDir // bench is a program beside the product
		}
		p, err := build.ImportDir(path, 0)
		if _, none := err.(*build.NoGoError); none {
			return nil
		}
		if err != nil {
			return err
		}
		may, known := allowed[rel]
		if !known {
			t.Errorf("package %s is new: say here what it may import", rel)
		}
		for _, imp := range p.Imports {
			if dep, ours := strings.CutPrefix(imp, module); ours && !slices.Contains(may, dep) {
				t.Errorf("%s must not import %s", rel, dep)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for pkg := range allowed {
		if _, err := os.Stat(filepath.Join(root, pkg)); err != nil {
			t.Errorf("package %s is gone: take it out here", pkg)
		}
	}
}
