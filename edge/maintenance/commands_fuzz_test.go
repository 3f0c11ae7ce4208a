package maintenance_test

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// FuzzCommandText asks for the progress of any command during a drain. The input is used as the text, and as what that encodes.
func FuzzCommandText(f *testing.F) {
	_, text := waitingDrain(f)
	f.Add([]byte(text))
	f.Add(must.Value(base64.RawURLEncoding.DecodeString(text))(f))
	f.Add([]byte(`{"target":{"host":"a","node":"b","addresses":"192.0.2.1 ::1","gone_name":"c"},"stamp":1,"local":true}`))
	testfuzz.Fuzz(f, func(t *testing.T, input []byte) {
		for _, text := range []string{string(input), base64.RawURLEncoding.EncodeToString(input)} {
			command, err := maintenance.DecodeCommand(text)
			if err != nil {
				continue
			}
			if again, err := maintenance.DecodeCommand(maintenance.EncodeCommand(command)); err != nil || again != command {
				t.Fatalf("%+v has become %+v, %v", command, again, err)
			}
			w, running := waitingDrain(t)
			e := w.edges[0]
			for range 2 { // The first round delivers the queries, and the second the reports.
				must.Value(json.Marshal(must.Value(e.process.coordinator.Progress(text, e.now()))(t)))(t)
				inFlight := slices.Clone(w.network.inFlight)
				w.network.inFlight = nil
				for _, m := range inFlight {
					w.receive(m)
				}
			}
			w.wantProgress(t, text)
			w.wantProgress(t, running)
		}
	})
}
