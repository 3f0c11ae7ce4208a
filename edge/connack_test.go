package edge

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/configs"
)

func TestOnlyTheDefaultConnackTimeoutIsExtended(t *testing.T) {
	const usual = 30 * time.Second
	for written, longest := range map[bool]time.Duration{false: 2 * time.Minute, true: usual} {
		r := routeTo(&configs.Upstream{ConnackTimeout: usual, ConnackTimeoutWritten: written})
		if r.ConnackTimeout != usual || r.MaxConnackWait != longest {
			t.Errorf("written %v: got %v and %v, want %v and %v", written, r.ConnackTimeout, r.MaxConnackWait, usual, longest)
		}
	}
}
