package relay

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/relay/record"
)

// addCiphers gives the client of every pair a record layer that has just been used.
func (m *rigged) addCiphers() {
	secret := make([]byte, 32)
	for _, p := range m.pairs {
		rec := must.Value(record.New(record.Secrets{Suite: tls.TLS_AES_128_GCM_SHA256, Read: secret, Write: secret}))(m.t)
		rec.Seal(nil, []byte("hello"))
		p.(*loopPair).sides[client].tls = newRecordSide(rec)
	}
}

func (m *rigged) expectCiphers(when string, want int) {
	m.t.Helper()
	got := 0
	for _, p := range m.pairs {
		rec := p.(*loopPair).sides[client].tls.records
		released := *rec
		released.DropKeys()
		if *rec != released {
			got++
		}
	}
	if got != want {
		m.t.Errorf("%s, %d pairs have their ciphers, want %d", when, got, want)
	}
}

func TestSilentPairsKeepTheirCiphersOnlyWhileMemoryIsPlentiful(t *testing.T) {
	t.Parallel()
	const pairs, limit = 100, 64 << 20
	for name, c := range map[string]struct {
		free budget.Amount
		kept int
	}{
		"plenty of memory":                      {budget.Amount{Memory: limit * 3 / 4, Files: 1000}, pairs},
		"no free files":                         {budget.Amount{Memory: limit * 3 / 4}, pairs},
		"half of the limit, less their ciphers": {budget.Amount{Memory: limit/2 + cipherMemory, Files: 1000}, 0},
		"no free memory":                        {budget.Amount{Files: 1000}, 0},
	} {
		onMachine(t, 2, func(_ *testing.T, m *rigged) {
			m.trickle(pairs)
			m.addCiphers()
			m.Pass(2 * time.Minute)
			m.expectCiphers("without a limit", pairs)

			m.Relay.budget.Update(func() budget.Measurement {
				return budget.Measurement{Limit: budget.Amount{Memory: limit, Files: 1000}, Free: c.free}
			})
			m.Pass(ticksToDuration(int64(sweepTicks)))
			m.expectCiphers("after one sweep with "+name, c.kept)

			m.Pass(time.Minute)
			m.expectCiphers("after three minutes of silence", 0)
		})
	}
}
