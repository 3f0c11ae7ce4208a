package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/must"
)

// sourceRecipe lists, by file, all changes to Go code that the recipe "Add a source of endpoints" in docs/internals/architecture.md asks
// for. Each change puts the text insert in front of the text before, which must occur exactly once in the file. The test below fails if a
// new source needs more changes than the recipe says.
var sourceRecipe = map[string][]struct{ before, insert string }{
	"configs/config.go":  {{"\tKubernetes ", "List string `yaml:\"list\"`"}},
	"configs/sources.go": {{`{Name: "gossip"`, `{Name: "list", Query: u.List, Registry: true},`}},
	"edge/sources.go": {
		{`"context"`, `"github.com/mqedge/mqedge/e2e/testdata/filesource"`},
		{`case "gossip":`, `case "list":
			_, err = useSource(up, name, up.config.List, func(filesource.Source) (filesource.Source, error) {
				return filesource.Source(up.config.List), nil
			})`},
	},
}

// buildWithNewSource builds mqedge with the changes of sourceRecipe, and returns the program's path. It uses `go build -overlay`, so the
// files of the repository are not modified.
func buildWithNewSource(t *testing.T) string {
	t.Helper()
	replacements := make(map[string]string)
	for file, changes := range sourceRecipe {
		original := filepath.Join("..", file)
		text := string(must.Value(os.ReadFile(original))(t))
		for _, c := range changes {
			if n := strings.Count(text, c.before); n != 1 {
				t.Fatalf("%s has %q %d times: update sourceRecipe, and the recipe in docs/internals/architecture.md", file, c.before, n)
			}
			text = strings.Replace(text, c.before, c.insert+"\n"+c.before, 1)
		}
		replacements[original] = filepath.Join(t.TempDir(), "changed.go")
		mustWrite(t, replacements[original], []byte(text))
	}
	overlay, built := filepath.Join(t.TempDir(), "overlay.json"), filepath.Join(t.TempDir(), "mqedge")
	mustWrite(t, overlay, must.Value(json.Marshal(map[string]any{"Replace": replacements}))(t))
	must.Succeed(t, program.Build(built, "../cmd/mqedge", "-overlay", overlay))
	return built
}

func TestLongTheRecipeGivesACompleteSourceOfEndpoints(t *testing.T) {
	t.Parallel()
	built := buildWithNewSource(t)
	first, second := startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
	list := filepath.Join(t.TempDir(), "endpoints")
	mustWrite(t, list, fmt.Appendf(nil, "%s ready\n%s broken\n", first, second))
	e := startUpgradableWith(t, built, mqttTo("emqx", "list: "+list))
	if _, complaint, code := runVersion(t, built, "check", "-c", e.path("mqedge.yaml")); code != 0 {
		t.Errorf("check rejects an upstream that has only the new source: %s", complaint)
	}
	e.awaitEndpoints("emqx", first)
	crowd(t, e.edge, 4)
	e.awaitConnections(first, 4)

	// The new list file does not exist yet, so the source cannot report. A reload and an upgrade must keep the known endpoints and their
	// statuses anyway.
	list += "-moved"
	e.reload(mqttTo("emqx", "list: "+list))
	e.upgrade()
	e.awaitEndpoints("emqx", first)
	e.awaitStatus(second, "the list says that it is broken")
	e.awaitProblem("endpoint_down", second)
	e.awaitConnections(first, 4)

	// When the source withdraws an endpoint, the endpoint's clients must be disconnected as in a drain.
	mustWrite(t, list, fmt.Appendf(nil, "%s withdrawn\n%s ready\n", first, second))
	e.awaitActive("mqtt", 0)
	e.awaitAccess("reason", "endpoint_drained")
	crowd(t, e.edge, 4)
	e.awaitConnections(second, 4)

	e.configure(mqttTo("emqx", "endpoints: "+endpoints(first)))
	e.command("reload")
	e.awaitEndpoints("emqx", first)
}
