package relay

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func (p *pairState) holdsBytes() bool { return p.fromUpstream.Load() > p.toClient.Load() }

func TestAnEndpointIsSilentOnlyIfNothingWaitsForTheClient(t *testing.T) {
	t.Parallel()
	const idle = 3 * tick
	for _, v := range variants {
		t.Run(v.name+", idle", func(t *testing.T) {
			t.Parallel()
			if res := newRig(t, v, Options{Idle: idle}).wait(t); res.UpstreamSilence < idle {
				t.Errorf("the endpoint's silence = %v, want at least %v", res.UpstreamSilence, idle)
			}
		})
		t.Run(v.name+", the client does not read", func(t *testing.T) {
			t.Parallel()
			g := newRig(t, v, Options{})
			for chunk := make([]byte, 64<<10); ; {
				g.server.SetWriteDeadline(time.Now().Add(idle))
				_, err := g.server.Write(chunk)
				if isTimeout(err) && g.pair.(interface{ holdsBytes() bool }).holdsBytes() {
					break // All buffers are full, so the relay has not read the endpoint for a while.
				}
				if !isTimeout(err) {
					must.Succeed(t, err)
				}
			}
			g.client.Close()
			g.server.(closeWriter).CloseWrite()
			if res := g.wait(t); res.UpstreamSilence != 0 {
				t.Errorf("the endpoint's silence = %v, want 0", res.UpstreamSilence)
			}
		})
	}
}
