package edge

import (
	"errors"
	"go/build"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

const module = "github.com/mqedge/mqedge/"

// layers lists the top-level directories, with the highest layer first. A package may import packages of its own layer and of all lower
// layers. For example, proxy may import balancer, but not exhook.
var layers = [][]string{
	{"e2e", "docs", "deploy"},
	{"cmd"},
	{"edge"},
	{"configs"},
	{"exhook"},
	{"discovery"},
	{"proxy"},
	{"certs"},
	{"balancer"},
	{"bench"}, // The benchmark measures the product, so it must not use the product's code.
	{"internal"},
}

// onlyFor maps a package to the only packages that may import it, even if the layers would allow more. "cmd/" stands for all packages in
// that directory.
var onlyFor = map[string][]string{
	"edge":    {"cmd/mqedge", "cmd/mqedge/demo"}, // A component gets options, and never the whole edge.
	"configs": {"cmd/", "edge"},
}

// forTests lists the directories that only tests and test tools may import. Like test files, these directories may import any package.
var forTests = []string{
	"certs/acme/pebble", "cmd/mqedge/importer/golden", "discovery/kubernetes/kubetest", "e2e", "edge/admin/admintest",
	"edge/upgrade/upgradetest", "internal/test",
}

func TestEveryPackageImportsOnlyWhatItsLayerMay(t *testing.T) {
	must.Succeed(t, filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() || path == ".." {
			return err
		}
		name := filepath.ToSlash(must.Value(filepath.Rel("..", path))(t))
		if strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || isForTests(name) {
			return fs.SkipDir
		}
		for _, imported := range importsOf(t, path) {
			if why := forbidden(name, imported); why != "" {
				t.Errorf("%s must not import %s: %s", name, imported, why)
			}
		}
		return nil
	}))
}

func TestEachRuleOfTheLayersForbidsSomething(t *testing.T) {
	for _, pair := range [][2]string{
		{"proxy/web", "exhook/hook"}, {"bench/load", "proxy/mqtt"}, {"proxy", "bench/mqtt"}, {"edge/admin", "configs"},
		{"cmd/mqedge/terminal", "edge"}, {"edge", "cmd/mqedge/doctor"}, {"configs", "cmd/mqedge/importer/convert"},
		{"proxy", "internal/test/must"}, {"unlisted", "proxy"}, {"proxy", "unlisted"},
	} {
		if forbidden(pair[0], pair[1]) == "" {
			t.Errorf("%s may import %s", pair[0], pair[1])
		}
	}
}

// forbidden returns why the package name must not import the package imported, or "" if the import is allowed.
func forbidden(name, imported string) string {
	importers, restricted := onlyFor[imported]
	folder, _, _ := strings.Cut(name, "/")
	isListed := slices.Contains(importers, name) || slices.Contains(importers, folder+"/")
	switch {
	case layerOf(name) < 0 || layerOf(imported) < 0:
		return "one of their folders is not in the list of layers"
	case layerOf(imported) < layerOf(name):
		return "it is in a higher layer"
	case restricted && !isListed:
		return "it is only for " + strings.Join(importers, ", ")
	case isForTests(imported):
		return "it is only for tests"
	case isBelow(imported, "bench") && !isBelow(name, "bench"):
		return "it is only for the benchmark"
	}
	return ""
}

// importsOf returns the packages of this module that the package in dir imports. It ignores build constraints, so that files for other
// operating systems count too.
func importsOf(t *testing.T, dir string) (names []string) {
	allFiles := build.Default
	allFiles.UseAllFiles = true
	p, err := allFiles.ImportDir(dir, 0)
	if _, empty := errors.AsType[*build.NoGoError](err); !empty {
		must.Succeed(t, err)
	}
	for _, path := range p.Imports {
		if name, ours := strings.CutPrefix(path, module); ours {
			names = append(names, name)
		}
	}
	return names
}

func layerOf(name string) int {
	folder, _, _ := strings.Cut(name, "/")
	return slices.IndexFunc(layers, func(layer []string) bool { return slices.Contains(layer, folder) })
}

func isForTests(name string) bool {
	return slices.ContainsFunc(forTests, func(folder string) bool { return isBelow(name, folder) })
}

func isBelow(name, folder string) bool { return strings.HasPrefix(name+"/", folder+"/") }
