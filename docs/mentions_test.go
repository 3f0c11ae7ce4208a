package docs_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// pointers are pages that released alert rules, dashboards, manifests and examples name. Each only says where its content is now.
var pointers = []string{"alerts.md", "docker.md", "host-network.md", "install.md", "troubleshooting.md"}

func TestPointersHaveOneLineAndNoPageLinksToThem(t *testing.T) {
	for _, page := range pointers {
		if text := read(t, page); strings.Count(text, "\n") != 1 || !link.MatchString(text) {
			t.Errorf("%s must be one line with a link", page)
		}
	}
	for _, page := range manual(t) {
		for _, m := range link.FindAllStringSubmatch(read(t, page), -1) {
			if file, _, _ := strings.Cut(m[1], "#"); slices.Contains(pointers, filepath.Join(filepath.Dir(page), file)) {
				t.Errorf("%s: %s has moved", page, m[1])
			}
		}
	}
}

func TestEveryPageNamedOutsideTheManualExists(t *testing.T) {
	mention := regexp.MustCompile(`\bdocs/([\w/-]+\.md)(?:#([\w-]+))?`)
	found := 0
	must.Succeed(t, filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{"../.git", "../docs", "../dist", "../bench/out"}, path):
			return fs.SkipDir
		case !d.Type().IsRegular():
			return nil
		}
		text := read(t, path)
		if strings.Contains(text, "\x00") { // a program or a picture
			return nil
		}
		for _, m := range mention.FindAllStringSubmatch(text, -1) {
			found++
			page, err := os.ReadFile(m[1])
			if err != nil || slices.Contains(pointers, m[1]) || m[2] != "" && !slices.Contains(anchors(string(page)), m[2]) {
				t.Errorf("%s: %s does not exist, or has moved", path, m[0])
			}
		}
		return nil
	}))
	if found < 30 {
		t.Errorf("found only %d mentions", found)
	}
}

// Released programs and the files that they wrote stay in use, so these pages and headings must remain even if today's source stops
// naming them.
func TestThePagesAndHeadingsThatReleasedVersionsNameExist(t *testing.T) {
	for page, linked := range releasedLinks {
		existing := anchors(read(t, page))
		for _, anchor := range linked {
			if !slices.Contains(existing, anchor) {
				t.Errorf("%s lacks a heading for #%s", page, anchor)
			}
		}
	}
	for page, quoted := range releasedQuotations {
		text := read(t, page)
		for _, title := range quoted {
			if !strings.Contains(text, "# "+title+"\n") {
				t.Errorf("%s lacks the heading %q", page, title)
			}
		}
	}
}

// releasedLinks has the pages that released versions name outside the manual, each with the anchors that they link to.
var releasedLinks = map[string][]string{
	"README.md":                     {"concepts", "guides", "internals", "reference", "start"},
	"concepts/how-it-works.md":      {"terms"},
	"concepts/live-moves.md":        nil,
	"guides/access-and-limits.md":   nil,
	"guides/cellular.md":            {"on-the-device"},
	"guides/certificates.md":        nil,
	"guides/clients.md":             {"find-a-device-on-any-edge"},
	"guides/container.md":           nil,
	"guides/device-certificates.md": nil,
	"guides/dns.md":                 nil,
	"guides/docker.md":              nil,
	"guides/emqx-maintenance.md":    nil,
	"guides/emqx-nodes.md":          nil,
	"guides/gossip.md":              nil,
	"guides/hooks.md":               {"fail-closed-when-hooks-are-missing"},
	"guides/kubernetes.md":          {"with-emqxs-operator"},
	"guides/load-balancer.md":       nil,
	"guides/monitoring.md":          nil,
	"guides/routes.md":              nil,
	"guides/running.md":             {"systemd"},
	"guides/several-edges.md":       {"share-a-virtual-ip-with-keepalived"},
	"guides/sizing.md":              nil,
	"guides/upgrading.md":           nil,
	"guides/websocket-and-http.md":  {"keep-websocket-clients-connected-when-emqx-restarts"},
	"internals/architecture.md":     {"when-code-panics"},
	"internals/design.md":           {"guards"},
	"internals/measurements.md":     {"large-fleets", "p-384", "upgrades-of-mqedge", "websocket-termination"},
	"internals/testing.md":          {"allocations", "compatibility", "real-emqx", "the-manual"},
	"on-call.md": {"alerts", "mqedgeabsent", "mqedgecritical", "mqedgegossipsplit",
		"mqedgeproblemflapping", "mqedgeproblemsunknown", "mqedgerestarted", "mqedgewarning"},
	"reference/balancing.md":      {"readiness", "rebalancing"},
	"reference/commands.md":       nil,
	"reference/discovery.md":      {"docker-labels", "gossip-key-rotation"},
	"reference/earlier-builds.md": nil,
	"reference/hooks.md":          {"overload"},
	"reference/host.md":           {"emqxs-open-files", "memory"},
	"reference/import.md":         nil,
	"reference/json.md":           nil,
	"reference/keys.md":           {"client-timeouts", "gossip"},
	"reference/logs.md":           {"variables"},
	"reference/metrics.md":        nil,
	"reference/moves.md":          nil,
	"reference/nginx.md":          nil,
	"reference/process.md":        {"replacing-a-container"},
	"reference/reasons.md":        {"endpoint-states"},
	"reference/routes.md":         nil,
	"reference/security.md":       {"custom-tls-and-http2-code", "tls-record-layer", "using-gos-record-layer"},
	"reference/timeouts.md":       {"slow-clients"},
	"reference/tls.md":            {"certificate-expiry", "device-identity", "rsa-signatures"},
	"start/first-edge.md":         nil,
	"start/install.md":            {"which-version-of-go-to-use"},
	"start/migrate.md":            nil,
	"start/production.md":         nil,
}

// releasedQuotations has the headings that released versions quote in messages and in the comments of configuration files.
var releasedQuotations = map[string][]string{
	"guides/certificates.md":    {"Switch from files"},
	"guides/docker.md":          {"Many clients"},
	"guides/emqx-nodes.md":      {"Fast failover"},
	"guides/sizing.md":          {"What checks cost EMQX"},
	"internals/architecture.md": {"Add a source of endpoints"},
	"reference/keys.md": {"Client timeouts", "Connections to endpoints", "Drains and graceful shutdown", "Health checks",
		"Hook servers (ExHook)", "Moving clients", "Rate limits", "WebSocket and HTTP"},
	"reference/nginx.md": {"MQTT next to a web site"},
	"reference/tls.md":   {"Device identity"},
	"start/migrate.md":   {"Weak cipher suites", "What else depends on the old proxy"},
}

func TestOnlyTheUpgradeStepsNameReleasedCommits(t *testing.T) {
	const earlierBuilds, changelog = "reference/earlier-builds.md", "../CHANGELOG.md"
	releases := regexp.MustCompile(`commit: "([0-9a-f]{7})`).FindAllStringSubmatch(read(t, "../e2e/rig_releases_test.go"), -1)
	if len(releases) < 3 {
		t.Errorf("found only the releases %q", releases)
	}
	for _, m := range releases {
		hasSteps := strings.Contains(read(t, changelog), "\n## Upgrading from "+m[1]) || strings.Contains(read(t, earlierBuilds), "\n| "+m[1])
		if !hasSteps {
			t.Errorf("%s has no upgrade steps for the release %s", changelog, m[1])
		}
	}
	for _, page := range pages(t) {
		for _, m := range releases {
			if page != earlierBuilds && page != changelog && strings.Contains(read(t, page), m[1]) {
				t.Errorf("%s names the commit %s", page, m[1])
			}
		}
	}
}
