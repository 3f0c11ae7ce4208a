package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/refused"
)

func TestEveryRefusingConnackIsReportedAlikeEverywhere(t *testing.T) {
	t.Parallel()
	for version, codes := range map[string][]byte{
		"3.1.1": {1, 2, 3, 4, 5, 6},
		"5":     {0x80, 0x81, 0x82, 0x83, 0x84, 0x85, 0x86, 0x87, 0x88, 0x89, 0x8a, 0x8c, 0x90, 0x95, 0x97, 0x99, 0x9a, 0x9b, 0x9c, 0x9d, 0x9f},
	} {
		for _, code := range codes {
			for _, oneEndpoint := range []bool{false, true} {
				t.Run(fmt.Sprintf("MQTT %s, code %#x, one endpoint %t", version, code, oneEndpoint), func(t *testing.T) {
					t.Parallel()
					level, s := map[string]byte{"3.1.1": 4, "5": 5}[version], settings(MQTT)
					s.OneEndpoint = oneEndpoint
					r := newRig(t, s, newEndpoint(t, answersOnce(connackOf(level, code))).addr)
					sends(connects("dev-7")[version])(t, r.dial(t))

					status, alerting := 403, uint64(0)
					if mqtt.Retryable(level, code) {
						status, alerting = 502, 1
					}
					r.wantRefused(t, "upstream_declined", status)
					if s := r.Stats(); s.Accepted != 1 || s.Served != 0 {
						t.Errorf("%d connections were accepted and %d served, want 1 and 0", s.Accepted, s.Served)
					}
					name := mqtt.CodeName(level, code)
					if s := r.Stats(); s.Declined[strings.ToLower(name)] != 1 || !strings.HasSuffix(s.LastRefusal, name) {
						t.Errorf("the counters do not name %q: %+v", name, s)
					}
					all := r.Refused(refused.Filter{Endpoint: "127.0.0.1", Reason: "upstream_declined"})
					if len(all) != 1 || all[0].Upstream == "" || all[0].MQTTVersion == "" || !strings.Contains(all[0].Error, name) {
						t.Errorf("the refused clients are %+v", all)
					}
					if s := r.statsForMetrics(); s.Refused["upstream_declined"] != alerting || s.Closed["upstream_declined"] != 1-alerting {
						t.Errorf("the metrics have %v refused and %v closed", s.Refused, s.Closed)
					}
				})
			}
		}
	}
}
