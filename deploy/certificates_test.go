package deploy_test

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// statePanel is a panel whose query B has a state, and whose overrides map that state to a colour.
type statePanel struct {
	Title       string
	Targets     []struct{ RefID, Expr string }
	FieldConfig struct {
		Defaults struct {
			Thresholds struct{ Steps []struct{ Color string } }
		}
		Overrides []struct {
			Properties []struct {
				ID    string
				Value json.RawMessage
			}
		}
	}
}

func panelNamed(t *testing.T, title string) statePanel {
	t.Helper()
	var d struct{ Panels []statePanel }
	must.Succeed(t, json.Unmarshal(read(t, dashboardFile), &d))
	i := slices.IndexFunc(d.Panels, func(p statePanel) bool { return p.Title == title })
	if i < 0 {
		t.Fatalf("there is no panel %s", title)
	}
	return d.Panels[i]
}

// stateQuery returns query B for all edges.
func (p statePanel) stateQuery(t *testing.T) string {
	t.Helper()
	for _, q := range p.Targets {
		if q.RefID == "B" {
			return strings.NewReplacer("$job", ".*", "$instance", ".*").Replace(q.Expr)
		}
	}
	t.Fatalf("%s has no query for the state", p.Title)
	return ""
}

// colours returns the colours of the states 0, 1 and 2.
func (p statePanel) colours(t *testing.T) (all []string) {
	t.Helper()
	for _, override := range p.FieldConfig.Overrides {
		for _, property := range override.Properties {
			if property.ID != "mappings" {
				continue
			}
			var mappings []struct {
				Options map[string]struct{ Color string }
			}
			must.Succeed(t, json.Unmarshal(property.Value, &mappings))
			for _, m := range mappings {
				all = append(all, m.Options["0"].Color, m.Options["1"].Color, m.Options["2"].Color)
			}
		}
	}
	return all
}

func TestCertificatePanelsColourTheStateAndNotTheTime(t *testing.T) {
	for _, title := range []string{"Certificate", "Certificates"} {
		p := panelNamed(t, title)
		if steps := p.FieldConfig.Defaults.Thresholds.Steps; len(steps) != 1 || steps[0].Color != "text" {
			t.Errorf("%s: thresholds = %v, want none, because no fixed time suits every lifetime", title, steps)
		}
		if got, want := p.colours(t), []string{"green", "yellow", "red"}; !slices.Equal(got, want) {
			t.Errorf("%s: colours of the states = %v, want %v", title, got, want)
		}
	}
}

// agreesWithAlerts is a test for promtool. An edge has a certificate with four days left, and one problem of a kind. The panels and the
// alerts for certificates must then all give the same state.
const agreesWithAlerts = `
  - name: %[1]s
    interval: 1m
    input_series:
      - {series: 'mqedge_certificate_expiry_seconds{job="edges",instance="a",certificate="c"}', values: 345600x10}
      - {series: 'mqedge_certificate_urgency{job="edges",instance="a",certificate="c"}', values: %[2]dx10}
%[3]s
    promql_expr_test:
      - {expr: %[4]q, eval_time: 10m, exp_samples: [{labels: '{}', value: %[2]d}]}
      - {expr: %[5]q, eval_time: 10m, exp_samples: [{labels: '{job="edges",instance="a",certificate="c"}', value: %[2]d}]}
      - expr: >
          2 * count(ALERTS{alertstate="firing",alertname="MqedgeCritical",kind=~"certificate_.*"})
          or count(ALERTS{alertstate="firing",alertname="MqedgeWarning",kind=~"certificate_.*"}) or vector(0)
        eval_time: 10m
        exp_samples: [{labels: '{}', value: %[2]d}]
`

func TestCertificatePanelsAgreeWithTheAlerts(t *testing.T) {
	promtool := testneed.Program(t, "promtool")
	summary, table := panelNamed(t, "Certificate").stateQuery(t), panelNamed(t, "Certificates").stateQuery(t)
	tests := fmt.Sprintf("rule_files: [%q]\ntests:", must.Value(filepath.Abs(rulesFile))(t))
	for present, state := range map[problem.Kind]int{
		"none": 0, problem.AddressInUse: 0, problem.DiscoveryFailing: 0,
		problem.CertificateExpiring: 1, problem.CertificateNotRenewed: 1, problem.CertificateUrgent: 2,
	} {
		var series strings.Builder
		for _, kind := range problem.Kinds() {
			count := 0
			if kind == present {
				count = 1
			}
			const line = `      - {series: 'mqedge_problems{job="edges",instance="a",kind=%q,severity=%q}', values: %dx10}` + "\n"
			fmt.Fprintf(&series, line, kind, kind.Severity(), count)
		}
		tests += fmt.Sprintf(agreesWithAlerts, present, state, series.String(), summary, table)
	}
	file := filepath.Join(t.TempDir(), "panels_test.yaml")
	write(t, file, []byte(tests))
	if out, err := exec.Command(promtool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
