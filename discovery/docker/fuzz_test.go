package docker

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// FuzzInspection checks the Engine's description of a container, and the error that it may send instead.
func FuzzInspection(f *testing.F) {
	d := emqx("emqx/emqx:5.8.9", "EMQX_NODE__NAME=emqx@node1")
	d.Config.Labels = map[string]string{"mqedge.service": "emqx"}
	f.Add(must.Value(json.Marshal(d))(f))
	f.Add([]byte(`{"Id":"a","State":{"Running":true,"Health":{"Status":"unhealthy","Log":[{"Output":"no\n"}]}}}`))
	f.Add([]byte(`{"message":"no\u001b[2J"}`))
	own := hostAddress{ownIP: netip.MustParseAddr("10.0.0.5")}
	testfuzz.Fuzz(f, func(t *testing.T, response []byte) {
		if text := statusError(http.StatusInternalServerError, "/events", response).Error(); strings.ContainsAny(text, "\n\x1b") {
			t.Errorf("the error is %q", text)
		}
		var d details
		if json.Unmarshal(response, &d) != nil || d.ID == "" {
			return
		}
		if why := d.endReason(); !d.isRunning() && why == "" {
			t.Error("a container that does not run is available")
		}
		c := (&knownContainer{details: d}).container(d.ID, own)
		if strings.ContainsAny(c.Name+c.Reason, "\n\x1b") {
			t.Errorf("the name is %q, and the reason %q", c.Name, c.Reason)
		}
	})
}
