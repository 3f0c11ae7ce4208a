package doctor

import (
	"cmp"
	"fmt"
	"log/slog"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
	health "github.com/mqedge/mqedge/edge/endpoints"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy/dial"
)

// checkKey is the key in [Host.Endpoints] for the result of the active health check.
func (e endpoint) checkKey() string { return e.key + " health.active" }

// activeCheck returns the active health check of an endpoint. It returns nil if there is none, or if the check would only repeat
// doctor's own probe.
func activeCheck(u upstream, e configs.Endpoint, d dial.Dialer, clientID string) balancer.Prober {
	a, log := u.config.Health.Active, slog.New(slog.DiscardHandler)
	port := cmp.Or(e.CheckPort, a.Port)
	if a.Type == "none" || port == 0 && (a.Type == "tcp" || a.Type == "mqtt" && u.onlyMQTT()) {
		return nil
	}
	check := health.NewCheck(health.CheckOptions{
		Type: a.Type, Port: port, Path: a.Path, Username: a.Username, Password: a.Password, Authorization: a.Authorization,
		ClientID: clientID, Mismatches: health.NewMismatches(u.name, log), Log: log,
	})
	check.Configure(d, nil)
	return check
}

// failingChecks finds endpoints that work, but fail their health check. The check is then probably wrong.
func failingChecks(u upstream, h *Host) []Finding {
	var failed []string
	for _, e := range u.endpoints {
		if err := h.Endpoints[e.checkKey()]; h.Endpoints[e.key] == nil && !isHealthy(err) {
			failed = append(failed, fmt.Sprintf("%s  %s", e.address, survey.Cause(err)))
		}
	}
	if failed == nil {
		return nil
	}
	kind := u.config.Health.Active.Type
	f := Finding{
		Severity: Warning, Details: failed,
		What: fmt.Sprintf("upstream %s: the %s check fails on %d of %s", u.name, kind, len(failed), numtext.Count(len(u.endpoints), "endpoint")),
		Why:  "They accept connections, but mqedge would mark them as down. ",
	}
	if len(failed) == len(u.endpoints) {
		f.Severity = Error
	}
	switch kind {
	case "emqx":
		f.Why += "Set health.active.port, or each endpoint's check_port, to the port of the dashboard in EMQX 5 and later (18083), " +
			"or to that of the management API in EMQX 4 (8081). If mqedge cannot reach that port, use type mqtt."
	case "grpc":
		f.Why += "Check health.active.port, and whether the server wants a token, which request_headers of the listener can add."
	default:
		f.Why += "Check the settings in health.active, and each endpoint's check_port."
	}
	return []Finding{f}
}
