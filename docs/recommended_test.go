package docs_test

import (
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/internal/test/must"
)

// recommendation has the keys of an upstream that `mqedge init` recommends.
type recommendation struct {
	Health struct {
		Active   struct{ Type string }
		Delivery *struct{}
	}
	Move      string
	LiveMove  map[string]any `yaml:"live_move"`
	Endpoints []struct{ Address, Node string }
}

// upstreamsOf returns the upstreams of a configuration, with the recommended keys that are comments too.
func upstreamsOf(t *testing.T, text string) map[string]recommendation {
	t.Helper()
	return parseUpstreams(t, regexp.MustCompile(`#(active|delivery|move|live_move|translate|grace):`).ReplaceAllString(text, "$1:"))
}

func parseUpstreams(t *testing.T, text string) map[string]recommendation {
	t.Helper()
	var file struct{ Upstreams map[string]recommendation }
	must.Succeed(t, yaml.Unmarshal([]byte(text), &file))
	return file.Upstreams
}

func TestTheManualAndTheExamplesHaveTheRecommendedUpstream(t *testing.T) {
	nodes := []string{"a:1", "b:1"}
	untested := upstreamsOf(t, string(starter.Setup{Nodes: nodes}.File()))["emqx"]
	afterTest := starter.Setup{Nodes: nodes, LiveMoves: true, LiveMoveSection: true, Translate: true}
	tested := untested
	tested.LiveMove = parseUpstreams(t, string(afterTest.File()))["emqx"].LiveMove
	// These explain their own type of check.
	otherChecks := map[string]string{"mqtt-over-websocket.yaml": "tcp", "sticky-clients.yaml": "emqx"}
	texts := map[string]string{"../deploy/packages/mqedge.yaml": read(t, "../deploy/packages/mqedge.yaml")}
	for _, file := range glob(t, "../configs/examples/*.yaml") {
		if !strings.Contains(file, "agent") && !strings.Contains(file, "exhook") {
			texts[file] = read(t, file)
		}
	}
	firstUpstream := regexp.MustCompile("(?sm)^ *upstreams:\n.*?^ *```")
	const page = "start/first-edge.md"
	texts[page] = strings.TrimSuffix(firstUpstream.FindString(read(t, page)), "```")
	for file, text := range texts {
		want := untested
		if file == page { // It shows what init writes after testing the nodes.
			want = tested
		}
		upstreams := upstreamsOf(t, text)
		if len(upstreams) == 0 {
			t.Errorf("%s has no upstream", file)
		}
		for name, got := range upstreams {
			for _, e := range got.Endpoints {
				if e.Node == "" {
					t.Errorf("%s: %s has no node", file, e.Address)
				}
			}
			got.Endpoints = want.Endpoints
			explainsItsCheck := got.Health.Active.Type == otherChecks[filepath.Base(file)] && got.Health.Active.Type != ""
			checksWebSocketPort := name == "emqx-ws" && got.Health.Active.Type == "tcp"
			if explainsItsCheck || checksWebSocketPort {
				got.Health.Active = want.Health.Active
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s has %+v, and mqedge init writes %+v", file, got, want)
			}
		}
	}
}

func TestTheProductionPageShowsTheExampleFile(t *testing.T) {
	shown := blocks(read(t, "start/production.md"), "yaml")[0].text
	_, example, _ := strings.Cut(read(t, "../configs/examples/production.yaml"), "\n\n") // The page omits the opening comment.
	if shown != example {
		t.Errorf("start/production.md has\n%s\nand the example has\n%s", shown, example)
	}
}

func TestNoRecommendedFileNamesAStateFile(t *testing.T) {
	texts := make(map[string]string)
	for _, file := range glob(t, "../configs/examples/*.yaml", "../cmd/mqedge/starter/*.tmpl", "../deploy/packages/*.yaml") {
		if filepath.Base(file) != "exhook-central.yaml" { // The default would not find the files of a site that runs this example.
			texts[file] = read(t, file)
		}
	}
	for _, page := range manual(t) {
		for _, b := range blocks(read(t, page), "yaml") {
			if b.whole {
				texts[page] += b.text
			}
		}
	}
	for file, text := range texts {
		if strings.Contains(text, "state_file:") {
			t.Errorf("%s sets state_file, although every state file has a default", file)
		}
	}
}

func TestEveryRecommendedStateFileIsInTheStateDirectory(t *testing.T) {
	path := regexp.MustCompile(`state_file: "?(\S+)`)
	for _, pattern := range []string{"../configs/examples/*.yaml", "../cmd/mqedge/starter/*.tmpl", "../deploy/packages/*.yaml", "*/*.md"} {
		for _, file := range glob(t, pattern) {
			for _, found := range path.FindAllStringSubmatch(read(t, file), -1) {
				if !strings.HasPrefix(found[1], "${STATE_DIRECTORY:-.}/") {
					t.Errorf("%s has %s, which does not work both in a directory and in the service", file, found[0])
				}
			}
		}
	}
}
