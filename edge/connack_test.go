package edge

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/configs"
)

func TestOnlyAnAutomaticConnackTimeoutIsExtended(t *testing.T) {
	const usual = 30 * time.Second
	for written, longest := range map[time.Duration]time.Duration{configs.Auto: 2 * time.Minute, usual: usual} {
		if r := routeTo(&configs.Upstream{ConnackTimeout: written}); r.ConnackTimeout != usual || r.MaxConnackWait != longest {
			t.Errorf("%v: got %v and %v, want %v and %v", written, r.ConnackTimeout, r.MaxConnackWait, usual, longest)
		}
	}
}
