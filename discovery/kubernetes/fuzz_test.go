package kubernetes

import (
	"bytes"
	"encoding/json"
	"io"
	"net/netip"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func FuzzWatch(f *testing.F) {
	const added = `{"type":"ADDED","object":{"metadata":{"name":"a"},"ports":[{"name":"mqtt","port":1883}],"endpoints":[` +
		`{"addresses":["10.0.0.1"],"conditions":{"ready":true},"targetRef":{"name":"emqx-0","uid":"1"}},{"addresses":["10.0.0.2"]}]}}`
	f.Add([]byte(added + "\n"))
	f.Add([]byte(added + `{"type":"DELETED","object":{"metadata":{"name":"a"}}}`))
	f.Add([]byte(`{"type":"ERROR","object":{"code":429,"details":{"retryAfterSeconds":1e30}}}`))
	testfuzz.Fuzz(f, func(t *testing.T, events []byte) {
		follow := func(r io.Reader) []Pod {
			w := &watch{events: json.NewDecoder(r)}
			all := make(map[string]slice)
			var err error
			for err == nil {
				err = w.apply(all)
			}
			if pause := retryAfter(err); pause < 0 || pause > maxRetryAfter {
				t.Errorf("%v leads to a pause of %v", err, pause)
			}
			pods, _ := podsOf(all, "", false) // There are no pods if the port cannot be chosen.
			return pods
		}
		pods := follow(bytes.NewReader(events))
		seen := make(map[string]bool)
		for _, pod := range pods {
			if _, err := netip.ParseAddrPort(pod.Address); err != nil || seen[pod.Address] {
				t.Errorf("the address %q is invalid or repeated: %v", pod.Address, err)
			}
			seen[pod.Address] = true
		}
		for _, pieces := range testfuzz.Readers(events) {
			if split := follow(pieces); !slices.Equal(split, pods) {
				t.Errorf("in pieces %+v, whole %+v", split, pods)
			}
		}
	})
}
