package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

// Scripts, dashboards and alerts rely on the interfaces of the previous release.

// checkAllExist checks that now has everything that before has.
func checkAllExist(t *testing.T, before, now map[string]bool, atLeast int) {
	t.Helper()
	if len(before) < atLeast {
		t.Errorf("only %d were found in the previous release: %v", len(before), before)
	}
	if names := missing(before, now); len(names) > 0 {
		t.Errorf("missing: %q", names)
	}
}

func missing(before, now map[string]bool) []string {
	names := slices.Sorted(maps.Keys(before))
	return slices.DeleteFunc(names, func(name string) bool { return now[name] })
}

func TestCompatThePreviousCommandsAndFlagsStillExist(t *testing.T) {
	t.Parallel()
	checkAllExist(t, commands(t, previousProgram(t)), commands(t, mqedge), 50)
}

var (
	aCommand = regexp.MustCompile(`(?m)^  ([a-z]+) +[A-Z]`)
	aFlag    = regexp.MustCompile(`(?m)^ +(?:-., )?(--[a-z-]+)`)
)

// commands returns the commands and flags of a program: "", "drain", "drain --keep" and so on.
func commands(t *testing.T, program string, path ...string) map[string]bool {
	t.Helper()
	out, err := exec.Command(program, append(path, "--help")...).Output()
	must.Succeed(t, err)
	name := strings.Join(path, " ")
	found := map[string]bool{name: true}
	for _, m := range aFlag.FindAllStringSubmatch(string(out), -1) {
		found[name+" "+m[1]] = true
	}
	_, list, _ := strings.Cut(string(out), " [command]\n") // The commands follow the usage, in one list or in groups.
	list, _, _ = strings.Cut(list, "\nFlags:")
	for _, m := range aCommand.FindAllStringSubmatch(list, -1) {
		for sub := range commands(t, program, append(slices.Clip(path), m[1])...) {
			found[sub] = true
		}
	}
	return found
}

func TestCompatThePreviousConfigurationKeysStillExist(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	keys := func(program string) map[string]bool {
		out, err := exec.Command(program, "schema").Output()
		must.Succeed(t, err)
		return paths(t, out, func(path string) bool {
			mandatory := strings.HasSuffix(path, ".minLength") || strings.HasSuffix(path, ".minItems") ||
				strings.HasSuffix(path, ".required")
			return strings.Contains(path, ".properties.") && !mandatory // a key may become optional
		})
	}
	checkAllExist(t, keys(previous), keys(mqedge), 100)
}

// paths returns the paths of all members in a JSON text. They have no array indexes.
func paths(t testing.TB, text []byte, wanted func(path string) bool) map[string]bool {
	t.Helper()
	found := map[string]bool{}
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for name, inside := range v {
				if at := path + "." + name; wanted(at) {
					found[at] = true
				}
				walk(path+"."+name, inside)
			}
		case []any:
			for _, inside := range v {
				walk(path+"[]", inside)
			}
		}
	}
	var v any
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatalf("%v: %.200s", err, text)
	}
	walk("", v)
	return found
}

func TestCompatThePreviousMetricsAndAPIFieldsStillExist(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	node, dead := startFake(t, acknowledge), deadAddress(t)
	p := startProvider(t, "127.0.0.1:0", "client.authenticate")
	pki := newAuthority(t)
	config := fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}
upstreams:
  emqx: {balance: round_robin, endpoints: %s, health: {passive: {max_fails: 1}}}
  hooks: {endpoints: %s, exhook: {}}
`, pki.server().yaml(), endpoints(node.address(), dead), endpoints(p.addr))
	use := func(program string) *edge {
		e := newEdge(t, config).withProgram(program)
		e.launch()
		e.awaitReady()
		devices := 0
		eventually(t, func() string { // some fields exist only for an endpoint that is down
			devices++
			mustConnect(t, e.addr("mqtt"), nil, fmt.Sprintf("device-%d", devices))
			if upstreams := e.call("GET", "/api/v1/upstreams"); !aDeadEndpoint.MatchString(upstreams) {
				return "no endpoint is down: " + upstreams
			}
			return ""
		})
		for i := range 8 { // others only after a few answers
			mustConnect(t, e.addr("mqtts"), pki.trusting(), fmt.Sprint("secure-", i))
		}
		emqx := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
		_, err := emqx.load()
		must.Succeed(t, err)
		_, err = emqx.authenticate("device")
		must.Succeed(t, err)
		return e
	}
	before, now := use(previous).interfaces(), use(mqedge)
	delete(before, "status.problems") // Removed after 021041bf, in favour of status.attention.
	if len(before) < 130 {
		t.Errorf("only %d were found in the previous release: %v", len(before), before)
	}
	eventually(t, func() string { // some appear with the first sample
		if names := missing(before, now.interfaces()); len(names) > 0 {
			return fmt.Sprintf("missing: %q", names)
		}
		return ""
	})
}

var aDeadEndpoint = regexp.MustCompile(`"up": ?false`)

// interfaces returns the series of the metrics, without values of labels, and the fields of the API.
func (e *edge) interfaces() map[string]bool {
	e.t.Helper()
	found := map[string]bool{}
	for series := range e.metrics() {
		if strings.HasPrefix(series, "mqedge_") {
			found[aValue.ReplaceAllString(series, "=")] = true
		}
	}
	for _, part := range []string{
		"status", "listeners", "upstreams", "connections", "certificates", "members", "announcements", "version", "events", "history",
		"access", "config",
	} {
		for name := range paths(e.t, []byte(e.call("GET", "/api/v1/"+part)), func(string) bool { return true }) {
			found[part+name] = true
		}
	}
	return found
}

var aValue = regexp.MustCompile(`="[^"]*"`)

// This finds reasons and metrics that the tests above do not cause. Other tests compare the current pages with the program.
func TestCompatThePreviousReasonsAndMetricsAreDocumented(t *testing.T) {
	t.Parallel()
	source := filepath.Dir(previousProgram(t))
	checkAllExist(t, documentedReasons(t, source), documentedReasons(t, ".."), 30)

	metrics := namesInTables(manualPage(t, source, "reference/metrics.md"))
	delete(metrics, "certificate") // Removed after 021041bf. This kind of gossip record was always counted as 0.
	checkAllExist(t, metrics, namesInTables(manualPage(t, "..", "reference/metrics.md")), 50)
}

// documentedReasons returns the reasons and the kinds of problems in the manual of a source tree.
func documentedReasons(t *testing.T, source string) map[string]bool {
	t.Helper()
	_, problems, _ := strings.Cut(manualPage(t, source, "on-call.md"), "\n### When a problem is listed\n")
	problems, _, _ = strings.Cut(problems, "\n#")
	return namesInTables(manualPage(t, source, "reference/reasons.md") + problems)
}

func manualPage(t *testing.T, source, page string) string {
	t.Helper()
	return string(mustRead(t, filepath.Join(source, "docs", page)))
}

var aNameInFirstColumn = regexp.MustCompile("(?m)^\\| `([a-z_]+)` \\|")

func namesInTables(markdown string) map[string]bool {
	names := map[string]bool{}
	for _, m := range aNameInFirstColumn.FindAllStringSubmatch(markdown, -1) {
		names[m[1]] = true
	}
	return names
}
