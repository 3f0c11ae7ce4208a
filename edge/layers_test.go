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
	"cmd/mqedge":                  {"internal/resolve", "admin", "admin/terminal", "balancer", "certs/rsasign", "configs", "configs/convert", "configs/haproxy", "configs/nginx", "configs/starter", "certs", "edge/delivery", "demo", "edge", "edge/doctor", "edge/maintenance/intent", "edge/maintenance", "edge/systemd", "edge/upgrade", "edge/upgrade/container", "internal/safetext", "edge/journal", "internal/numtext", "proxy/group", "internal/textfile", "internal/problem"},
	"demo":                        {"admin", "certs", "certs/ca", "configs", "demo/broker", "demo/hooks", "demo/codec", "discovery/gossip", "edge", "edge/delivery", "edge/maintenance/intent", "internal/heldport", "internal/numtext", "internal/wordwrap", "admin/terminal"},
	"demo/broker":                 {"demo/codec", "internal/heldport"},
	"demo/hooks":                  {"internal/heldport"},
	"demo/codec":                  {},
	"edge":                        {"internal/resolve", "internal/panics", "internal/filecache", "configs/listfile", "admin", "balancer", "proxy/probe", "certs", "certs/acme", "configs", "discovery", "discovery/announce", "discovery/dns", "discovery/docker", "discovery/gossip", "discovery/kubernetes", "edge/peers", "edge/component", "edge/maintenance/datapath", "edge/delivery", "edge/maintenance/evict", "edge/maintenance/intent", "proxy/served", "edge/endpoints", "edge/upgrade/handover", "edge/hookgate", "edge/journal", "edge/limits", "edge/lists", "edge/maintenance", "edge/upgrade/handover/conns", "edge/sampler", "edge/upgrade/sockets", "edge/statefile", "edge/syslog", "edge/upgrade", "edge/upgrade/container", "exhook", "exhook/carrier", "proxy/grpcrelay", "exhook/hook", "internal/records", "internal/watch", "proxy", "proxy/access", "proxy/accesslog", "proxy/admit", "proxy/budget", "proxy/dial", "proxy/forwarded", "proxy/ports", "proxy/reason", "proxy/reconnect", "proxy/refused", "proxy/relay", "proxy/route", "proxy/livemove/translate", "proxy/web", "proxy/group", "edge/problems", "internal/problem", "proxy/logins"},
	"edge/cgroup":                 {},
	"edge/peers":                  {"balancer", "certs", "certs/acme", "discovery/gossip", "edge/maintenance/intent", "edge/maintenance", "internal/records"},
	"edge/component":              {"edge/upgrade/handover"},
	"edge/delivery":               {"balancer", "proxy/probe", "proxy/dial", "internal/problem"},
	"edge/upgrade/handover":       {},
	"edge/endpoints":              {"balancer", "proxy/probe", "discovery", "discovery/announce", "discovery/gossip", "discovery/kubernetes", "proxy", "proxy/dial", "internal/problem", "internal/beat"},
	"edge/maintenance/evict":      {"edge/maintenance/intent", "internal/numtext", "proxy/reason", "proxy/served"},
	"edge/hookgate":               {"balancer", "exhook", "internal/records", "internal/beat"},
	"edge/maintenance/intent":     {"balancer", "internal/records", "proxy/group"},
	"edge/maintenance":            {"balancer", "edge/maintenance/evict", "edge/maintenance/intent", "internal/records", "proxy/reason", "proxy/served", "proxy/group", "internal/beat"},
	"edge/journal":                {"edge/syslog", "internal/safetext", "internal/problem"},
	"edge/limits":                 {"edge/cgroup", "proxy/budget", "internal/beat"},
	"edge/lists":                  {"configs/listfile", "internal/watch", "proxy/route", "internal/problem"},
	"edge/maintenance/datapath":   {"balancer", "edge/delivery", "edge/endpoints", "edge/maintenance/intent", "proxy", "proxy/route", "proxy/served"},
	"edge/upgrade/handover/conns": {"edge/upgrade", "exhook", "proxy", "proxy/reason"},
	"edge/problems":               {"internal/panics", "admin", "edge/upgrade", "exhook", "internal/numtext", "internal/problem", "proxy/logins", "proxy/ports", "proxy/reason", "internal/beat", "proxy/refused"},
	"proxy/logins":                {},
	"edge/sampler":                {"admin", "discovery/gossip", "edge/journal", "exhook", "proxy", "proxy/reason", "internal/beat"},
	"edge/upgrade/container":      {"edge/upgrade", "edge/limits"},
	"edge/upgrade/sockets":        {"edge/upgrade/handover", "edge/upgrade", "proxy"},
	"edge/statefile":              {"internal/atomicfile", "internal/records", "internal/problem"},
	"edge/syslog":                 {"internal/resolve"},
	"edge/systemd":                {},
	"edge/upgrade":                {},
	"configs/starter":             {},
	"edge/doctor":                 {"internal/resolve", "balancer", "proxy/probe", "certs", "certs/acme", "certs/rsasign", "configs", "discovery/announce", "discovery/docker", "discovery/kubernetes", "edge/cgroup", "edge/delivery", "edge/endpoints", "internal/emqxenv", "internal/freebind", "internal/numtext", "internal/portset", "internal/wordwrap", "proxy/dial", "proxy/forwarded", "proxy/ports"},
	"admin":                       {"internal/resolve", "balancer", "certs", "certs/acme", "discovery/announce", "discovery/gossip", "edge/delivery", "edge/hookgate", "edge/maintenance/intent", "edge/journal", "edge/limits", "edge/maintenance", "edge/upgrade", "edge/upgrade/container", "exhook", "proxy", "proxy/reconnect", "proxy/refused", "internal/numtext", "proxy/group", "internal/textfile", "internal/problem"},
	"admin/admintest":             {"admin", "internal/problem", "balancer", "certs", "discovery/announce", "discovery/gossip", "edge/maintenance/intent", "edge/journal", "edge/limits", "edge/maintenance", "edge/upgrade", "edge/upgrade/container", "exhook", "proxy", "proxy/reconnect", "proxy/refused", "proxy/group"},
	"admin/terminal":              {"admin", "discovery/announce", "discovery/gossip", "edge/journal", "edge/maintenance", "edge/upgrade", "edge/upgrade/container", "exhook", "internal/numtext", "internal/wordwrap", "proxy", "proxy/reconnect", "proxy/refused", "proxy/served", "proxy/livemove/takeover", "proxy/group", "internal/problem"},
	"exhook":                      {"balancer", "proxy/grpcrelay", "exhook/hook", "internal/problem", "proxy/budget", "proxy/dial", "proxy/forwarded", "proxy/served", "proxy/group", "internal/beat", "internal/tlserror"},
	"exhook/carrier":              {"exhook", "proxy/grpcrelay", "exhook/hook", "proxy/budget", "proxy/dial", "proxy/ports", "proxy/relay", "internal/beat"},
	"exhook/hook":                 {"internal/atomicfile", "internal/editdistance", "internal/fileerror"},
	"proxy":                       {"internal/panics", "balancer", "certs", "proxy/grpcrelay", "internal/freebind", "proxy/access", "proxy/accesslog", "proxy/admit", "proxy/budget", "proxy/dial", "proxy/forwarded", "proxy/livemove", "proxy/mqtt", "proxy/ports", "proxy/proxyheader", "proxy/reach", "proxy/reason", "proxy/reconnect", "proxy/refused", "proxy/relay", "proxy/route", "proxy/served", "proxy/sniff", "proxy/livemove/takeover", "proxy/livemove/translate", "proxy/web", "proxy/ws", "proxy/group", "proxy/logins", "internal/problem", "internal/numtext", "internal/tlserror"},
	"proxy/access":                {"proxy/forwarded", "proxy/proxyheader", "proxy/route"},
	"proxy/group":                 {"balancer", "proxy/admit"},
	"proxy/forwarded":             {},
	"proxy/proxyheader":           {},
	"proxy/sniff":                 {"proxy/mqtt"},
	"proxy/served":                {"proxy/group"},
	"proxy/accesslog":             {"internal/editdistance", "internal/safetext", "internal/problem"},
	"proxy/admit":                 {},
	"proxy/budget":                {},
	"proxy/dial":                  {"internal/resolve", "balancer", "certs", "proxy/budget", "proxy/forwarded", "proxy/ports", "proxy/relay"},
	"proxy/livemove":              {"internal/panics", "balancer", "proxy/budget", "proxy/dial", "proxy/mqtt", "proxy/proxyheader", "proxy/reach", "proxy/relay", "proxy/served", "proxy/livemove/takeover", "proxy/livemove/translate", "proxy/ws"},
	"proxy/mqtt":                  {"proxy/proxyheader"},
	"proxy/ws":                    {"proxy/forwarded", "proxy/mqtt", "proxy/proxyheader"},
	"proxy/livemove/takeover":     {"proxy/mqtt"},
	"proxy/livemove/translate":    {"proxy/mqtt", "proxy/ws"},
	"proxy/web":                   {"internal/panics", "balancer", "proxy/access", "proxy/accesslog", "proxy/budget", "proxy/dial", "proxy/forwarded", "proxy/reason", "proxy/relay"},
	"proxy/relay":                 {"internal/panics", "proxy/budget", "proxy/relay/record", "internal/beat"},
	"proxy/relay/record":          {},
	"proxy/route":                 {"balancer"},
	"proxy/ports":                 {"internal/portset"},
	"proxy/reach":                 {"balancer", "certs", "proxy/accesslog", "proxy/dial", "proxy/mqtt", "proxy/ports", "proxy/refused", "proxy/livemove/takeover", "proxy/livemove/translate", "proxy/ws"},
	"proxy/reason":                {},
	"proxy/reconnect":             {},
	"proxy/refused":               {"balancer", "certs", "internal/safetext", "proxy/accesslog", "proxy/mqtt", "proxy/reason", "proxy/group", "internal/tlserror", "proxy/proxyheader"},
	"proxy/grpcrelay":             {"proxy/budget", "proxy/forwarded"},
	"balancer":                    {},
	"proxy/probe":                 {"balancer", "proxy/dial", "proxy/forwarded", "proxy/mqtt", "proxy/proxyheader", "proxy/ws"},
	"certs":                       {"internal/filecache", "certs/rsasign", "internal/atomicfile", "internal/fileerror", "internal/watch", "internal/textfile", "internal/tlserror"},
	"certs/ca":                    {},
	"certs/rsasign":               {},
	"certs/acme":                  {"internal/resolve", "internal/atomicfile", "internal/fileerror", "internal/watch", "certs"},
	"configs":                     {"internal/filecache", "configs/listfile", "internal/watch", "certs", "internal/editdistance", "internal/fileerror", "internal/wordwrap", "proxy/forwarded", "proxy/route", "internal/textfile"},
	"configs/convert":             {"certs", "configs", "proxy/route"},
	"configs/golden":              {"certs/ca", "configs", "configs/convert", "internal/test/must"}, // for tests
	"configs/haproxy":             {"configs", "configs/convert", "internal/fileerror", "proxy/route", "internal/textfile"},
	"configs/nginx":               {"certs", "configs", "configs/convert", "internal/fileerror", "proxy/route", "internal/textfile"},
	"discovery":                   {"balancer"},
	"discovery/announce":          {"balancer", "proxy/probe", "discovery/docker", "discovery/gossip", "proxy/dial"},
	"discovery/dns":               {"internal/resolve", "balancer", "internal/problem"},
	"discovery/docker":            {"internal/resolve", "internal/emqxenv"},
	"discovery/gossip":            {"internal/resolve", "balancer", "internal/atomicfile", "internal/fileerror", "internal/records", "internal/problem", "internal/textfile"},
	"discovery/kubernetes":        {"internal/resolve"},
	"e2e":                         {}, // tests only
	"e2e/gotest":                  {"internal/test/testneed"},
	"e2e/program":                 {},
	"docs":                        {}, // tests only
	"deploy":                      {}, // tests only
	"deploy/release":              {}, // a module of its own
	"deploy/standin":              {"demo/broker"},
	"deploy/validate":             {},                                                                                                                                        // tests only, and a module of its own
	"certs/acme/pebble":           {"certs/ca", "internal/test/must", "internal/test/testcert", "internal/test/testlog", "internal/test/testport", "internal/test/testwait"}, // for tests

	"discovery/kubernetes/kubetest": {"internal/test/must"}, // for tests

	"deploy/kubetest":          {},
	"deploy/kubetest/workload": {"demo/codec", "demo/hooks", "deploy/kubetest"},

	"internal/atomicfile":    {"internal/fileerror"},
	"internal/beat":          {},
	"internal/editdistance":  {},
	"internal/emqxenv":       {},
	"internal/filecache":     {"internal/fileerror", "internal/watch"},
	"internal/fileerror":     {},
	"configs/listfile":       {"internal/filecache", "proxy/route"},
	"internal/freebind":      {},
	"internal/heldport":      {},
	"internal/test/must":     {}, // for tests
	"internal/numtext":       {},
	"internal/panics":        {},
	"internal/portset":       {},
	"internal/records":       {},
	"internal/resolve":       {},
	"internal/safetext":      {},
	"internal/test/testcert": {"certs/ca", "internal/test/must"},          // for tests
	"internal/test/testfuzz": {},                                          // for tests
	"internal/test/testlog":  {},                                          // for tests
	"internal/test/testmqtt": {},                                          // for tests
	"internal/test/testneed": {},                                          // for tests
	"internal/test/testport": {"internal/heldport", "internal/test/must"}, // for tests
	"internal/test/testwait": {},                                          // for tests
	"internal/textfile":      {},
	"internal/tlserror":      {},
	"internal/watch":         {"internal/beat"},
	"internal/wordwrap":      {},
	"internal/problem":       {"internal/numtext"},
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
