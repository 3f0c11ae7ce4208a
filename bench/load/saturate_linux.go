package load

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/mqedge/mqedge/bench/mqtt"
	"github.com/mqedge/mqedge/bench/sink"
	"github.com/mqedge/mqedge/bench/stats"
)

// Saturate keeps a fixed number of batches on their way, so that the proxy always has work and its backlog cannot grow. Each message of a
// batch uses another connection, and only the last one returns: if all did, the generator and the sink would have as much work as the proxy.
const (
	batchSize       = 64
	batchesInFlight = 8

	// ratePeriod is how long messages are counted for one rate. The result is the median of those rates, which a pause of the host does
	// not change.
	ratePeriod = 200 * time.Millisecond
)

// SaturateOptions describe the messages of [Clients.Saturate].
type SaturateOptions struct {
	For        time.Duration `json:"for"`
	MinPayload int           `json:"min_payload"`
	MaxPayload int           `json:"max_payload"`
	Seed       uint64        `json:"seed"`
}

// SaturateResult has the results of [Clients.Saturate].
type SaturateResult struct {
	Sent int64         `json:"sent"`
	Rate float64       `json:"rate"` // relayed messages a second; one that returns counts twice
	P50  time.Duration `json:"p50"`  // round trip of the last message of a batch
	P99  time.Duration `json:"p99"`
}

// saturation is one call of [Clients.Saturate].
type saturation struct {
	SaturateOptions
	oneWay  []*client
	next    int // in oneWay
	random  *rand.Rand
	payload []byte
	packet  []byte
	sent    int64
	latency stats.Histogram
}

// batch is a batch on its way.
type batch struct {
	last   *client // sends its last message
	sentAt time.Time
}

// Saturate publishes QoS 0 messages as fast as the proxy relays them. It cannot be called after Run, because both read from the connections.
func (cs *Clients) Saturate(opts SaturateOptions) (SaturateResult, error) {
	if len(cs.conns) <= batchesInFlight {
		return SaturateResult{}, errors.New("load: too few connections to saturate a proxy")
	}
	deadline := time.Now().Add(opts.For + patience)
	for _, c := range cs.conns {
		_ = c.SetDeadline(deadline) // The next write reports a closed connection.
	}
	s := &saturation{
		SaturateOptions: opts, oneWay: cs.conns[batchesInFlight:],
		random: rand.New(rand.NewPCG(opts.Seed, 1)), payload: make([]byte, opts.MaxPayload),
	}
	batches := make([]batch, batchesInFlight)
	for i := range batches {
		batches[i].last = cs.conns[i]
		if err := s.send(&batches[i]); err != nil {
			return SaturateResult{}, err
		}
	}
	var rates []float64
	for end := time.Now().Add(opts.For); len(rates) == 0 || time.Now().Before(end); {
		rate, err := s.period(batches)
		if err != nil {
			return SaturateResult{}, err
		}
		rates = append(rates, rate)
	}
	for i := range batches {
		if err := s.await(&batches[i]); err != nil {
			return SaturateResult{}, err
		}
	}
	return SaturateResult{Sent: s.sent, Rate: stats.Median(rates), P50: s.latency.Quantile(0.5), P99: s.latency.Quantile(0.99)}, nil
}

// period replaces each batch that has arrived with a new one for ratePeriod, and returns the rate.
func (s *saturation) period(batches []batch) (float64, error) {
	began := time.Now()
	relayed := 0
	for time.Since(began) < ratePeriod {
		for i := range batches {
			if err := s.await(&batches[i]); err != nil {
				return 0, err
			}
			relayed += batchSize + 1
			if err := s.send(&batches[i]); err != nil {
				return 0, err
			}
		}
	}
	return float64(relayed) / time.Since(began).Seconds(), nil
}

func (s *saturation) send(b *batch) error {
	for range batchSize - 1 {
		if err := s.publish(s.oneWay[s.next], sink.OneWayTopic); err != nil {
			return err
		}
		s.next = (s.next + 1) % len(s.oneWay)
	}
	b.sentAt = time.Now()
	return s.publish(b.last, topic)
}

func (s *saturation) publish(c *client, topic string) error {
	size := s.MinPayload + s.random.IntN(s.MaxPayload-s.MinPayload+1)
	s.packet = mqtt.AppendPublish(s.packet[:0], topic, 0, 0, s.payload[:size])
	s.sent++
	_, err := c.Write(s.packet)
	return err
}

// await waits until the last message of a batch has returned. A proxy serves sockets in the order in which they became readable, so the
// others have been relayed by then.
func (s *saturation) await(b *batch) error {
	if _, err := b.last.packets.Expect(mqtt.Publish); err != nil {
		return err
	}
	s.latency.Record(time.Since(b.sentAt))
	return nil
}
