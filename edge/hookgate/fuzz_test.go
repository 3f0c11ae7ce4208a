package hookgate_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// FuzzReportsOfOtherEdges checks that a report excludes endpoints only if it says that a node lacks the hooks which check clients.
func FuzzReportsOfOtherEdges(f *testing.F) {
	f.Add([]byte(`{"node":"emqx@10.0.0.2","checks":true,"missing":true,"source":"10.0.0.2","at":"2000-01-01T00:00:00Z"}`))
	f.Add([]byte(`{"node":"emqx@node2.example","checks":true,"unloaded":true,"retired":true,"lapses":"2000-01-01T00:05:00Z"}`))
	testfuzz.Fuzz(f, func(t *testing.T, value []byte) {
		var said struct{ Checks, Missing bool }
		lacksHooks := json.Unmarshal(value, &said) == nil && said.Checks && said.Missing
		synctest.Test(t, func(t *testing.T) {
			store := records.New("edge~1")
			r := records.Record{Kind: hookgate.Kind, Key: "checks " + node, Value: value, Until: time.Now().Add(time.Hour)}
			if _, err := store.Write(r, time.Now()); err != nil {
				return // Gossip refuses it too.
			}
			m := start(t, store)
			synctest.Wait()
			if !lacksHooks {
				m.wantExcluded()
			}
		})
	})
}
