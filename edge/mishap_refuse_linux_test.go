package edge

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// mistakes returns values that look like the given one, but do not fit the host. Only plans get them, and those connect to nothing.
func (s *site) mistakes(value, takenAddress string) []string {
	const (
		absentIP    = "192.0.2.7"
		unknownName = "mqedge.onion" // Resolvers refuse it without a query; see RFC 7686.
	)
	if _, err := netip.ParsePrefix(value); err == nil {
		return []string{absentIP + "/32"}
	}
	if _, err := netip.ParseAddr(value); err == nil {
		return []string{absentIP, unknownName}
	}
	if _, err := netip.ParseAddrPort(value); err == nil {
		return []string{absentIP + ":1883", net.JoinHostPort(unknownName, "1883"), takenAddress}
	}
	return []string{s.path("no-directory/file"), s.dir}
}

func TestAReloadRefusesEachMistakeThatAStartWould(t *testing.T) {
	s := newSite(t)
	fresh := s.start(otherFile) // For this edge, the components of fullFile are new, as at a start.
	running := s.start(fullFile)
	taken := testport.Listen(t).Addr().String()
	var refused []string
	s.fullTree().walk(func(path []string, value any) {
		text, isText := value.(string)
		if !isText {
			return
		}
		for _, mistake := range s.mistakes(text, taken) {
			doc := s.fullTree()
			doc.set(path, mistake)
			file := doc.text(t)
			if c, _ := s.parse(file); c == nil {
				continue // The check refuses it, for starts and reloads alike.
			}
			_, atStart := s.tryPlan(fresh, file)
			_, atReload := s.tryPlan(running, file)
			if fmt.Sprint(atStart) != fmt.Sprint(atReload) {
				t.Errorf("%s %s: a start has the error %v, and a reload %v", strings.Join(path, "."), mistake, atStart, atReload)
			}
			if atStart != nil {
				refused = append(refused, strings.Join(path, "."))
			}
		}
	})
	for _, key := range []string{"listeners.devices.bind", "gossip.allow.0", "gossip.advertise", "access_log.path"} {
		if !slices.Contains(refused, key) {
			t.Errorf("no mistake in %s is refused, but only those in %v", key, refused)
		}
	}
}

// Opening a component is what can fail because of the host. A reload reads certificates again, and must leave all else alone.
func TestAReloadOfTheSameFileOpensNothingButCertificates(t *testing.T) {
	s := newSite(t)
	h := s.start(fullFile)
	full, _ := s.parse(fullFile)
	var steps []component.Step
	must.Succeed(t, h.applyWith(full, component.Faults{AfterUse: failAt("", &steps)}))
	for _, step := range steps {
		readsCertificates := strings.HasSuffix(step.Name, ".tls")
		onlyRestarts := step.Name == gossipShare || step.Name == "readiness.attempts"
		if step.Fate != component.Kept && !readsCertificates && !onlyRestarts {
			t.Errorf("%s is %s", step.Name, step.Fate)
		}
	}
}
