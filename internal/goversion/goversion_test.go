package goversion

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

const root = "../.."

// affected says of each version whether it has the fault.
var affected = map[string]bool{
	"go1.25.14": true, "go1.26.0": true, "go1.26.8": true, "go1.26.8 X:boringcrypto": true, "go1.26.8-X:nodwarf5": true,
	"go1.27rc2": true, "go1.27.0": true, "go1.27.1": true, "go1.27.1-custom": true,
	"go1.26.9": false, "go1.26.10": false, "go1.26.12 X:boringcrypto": false, "go1.27.2": false, "go1.27.3": false, "go1.27.10": false,
	"go1.28rc1": false, "go1.28.0": false, "devel go1.28-0123abc": false,
}

func TestWhichVersionsHaveTheHTTP2Crash(t *testing.T) {
	for version, want := range affected {
		if got := HasHTTP2Crash(version); got != want {
			t.Errorf("HasHTTP2Crash(%q) = %t, want %t", version, got, want)
		}
	}
}

func TestTheBuildScriptKnowsTheSameVersions(t *testing.T) {
	for version, want := range affected {
		script := exec.Command("deploy/packages/check-go", "build", version)
		script.Dir = root
		said := string(must.Value(script.CombinedOutput())(t))
		warns := strings.Contains(said, Advisory) && strings.Contains(said, Rebuild) && strings.Count(said, "\n") == 1
		if want && !warns || !want && said != "" {
			t.Errorf("for %q the script says %q; want one line of warning: %t", version, said, want)
		}
	}
}

func TestEveryModuleHasTheSameSafeToolchain(t *testing.T) {
	for _, module := range []string{".", "deploy/release", "deploy/validate", "certs/acme/pebble/program"} {
		file := must.Value(os.ReadFile(filepath.Join(root, module, "go.mod")))(t)
		line := regexp.MustCompile(`(?m)^toolchain (\S+)$`).FindSubmatch(file)
		if line == nil {
			t.Fatalf("%s/go.mod has no toolchain line", module)
		}
		if toolchain := string(line[1]); HasHTTP2Crash(toolchain) || !strings.Contains(Rebuild, "="+toolchain+" ") {
			t.Errorf("%s/go.mod has the toolchain %s, want the safe one of %q", module, toolchain, Rebuild)
		}
	}
}
