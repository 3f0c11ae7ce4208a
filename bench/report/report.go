package report

import (
	"fmt"
	"math"
	"time"
)

// Report is one run of the benchmark.
type Report struct {
	Host      Host              `json:"host"`
	Peers     map[string]string `json:"peers"`             // family to version
	Missing   []string          `json:"missing,omitempty"` // peers that did not take part, with the reason
	Scenarios []Scenario        `json:"scenarios"`
}

// Host describes the machine.
type Host struct {
	Time     time.Time `json:"time"`
	Kernel   string    `json:"kernel"`
	CPU      string    `json:"cpu"`
	Cores    int       `json:"cores"`
	Memory   int64     `json:"memory"`             // bytes
	Governor string    `json:"governor,omitempty"` // CPU frequency governor, if the kernel has one
	Go       string    `json:"go"`
}

func (h Host) String() string {
	text := fmt.Sprintf("%s, %d cores, %.1f GiB, Linux %s, %s", h.CPU, h.Cores, float64(h.Memory)/(1<<30), h.Kernel, h.Go)
	if h.Governor != "" {
		text += ", governor " + h.Governor
	}
	return text
}

// Scenario has the measurements of one value for all peers.
type Scenario struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Unit  string `json:"unit"`
	Rows  []Row  `json:"rows"`

	MoreIsBetter bool `json:"more_is_better,omitempty"`
	ShowsLatency bool `json:"shows_latency,omitempty"` // in the summary

	Target *Target `json:"target,omitempty"`
}

// better reports whether a is better than b. Any number is better than NaN.
func (s Scenario) better(a, b float64) bool {
	if s.MoreIsBetter {
		return a > b || math.IsNaN(b) && !math.IsNaN(a)
	}
	return a < b || math.IsNaN(b) && !math.IsNaN(a)
}

// Row has the measurements of a peer, one for each round. All rows have the same rounds.
type Row struct {
	Peer   string        `json:"peer"`
	Family string        `json:"family"` // The build, such as nginx or nginx@aws-lc. It can have several configurations.
	Rounds []Measurement `json:"rounds"`
}

// Measurement is the result of one load on a new proxy process.
type Measurement struct {
	Value       float64  `json:"value"`
	Failed      string   `json:"failed,omitempty"`    // why there is no value
	Remarks     []string `json:"remarks,omitempty"`   // problems that affect the value
	Note        string   `json:"note,omitempty"`      // how the work differs from that of other peers
	Disturbed   bool     `json:"disturbed,omitempty"` // by other work on the host
	Repeats     int      `json:"repeats,omitempty"`   // disturbed measurements before this one
	Connections int      `json:"connections"`

	EndpointConnections int64 `json:"endpoint_connections,omitempty"` // that the proxy opened for HTTP requests

	Shares map[string]float64 `json:"shares,omitempty"` // Percentages that are shown beside the value, by name.

	Messages int64   `json:"messages,omitempty"` // in both directions
	Rate     float64 `json:"rate,omitempty"`     // messages or calls per second, if the scenario does not set it
	P50      float64 `json:"p50_us,omitempty"`   // round trip of a message or call since its scheduled time, or duration of a connection setup
	P99      float64 `json:"p99_us,omitempty"`
	LateP99  float64 `json:"late_p99_us,omitempty"` // delay by the load generator

	Memory     float64 `json:"memory_kib,omitempty"`   // The growth of the proxy per connection, if the value is something else.
	WakeUps    float64 `json:"wake_ups,omitempty"`     // How often a thread of the proxy woke up, per message.
	LoopsInUse int     `json:"loops_in_use,omitempty"` // The event loops of mqedge that had connections.

	Packets float64 `json:"packets,omitempty"` // What one connection sends and receives on the link of a device.
	Bytes   float64 `json:"ip_bytes,omitempty"`

	ProxyCPU float64 `json:"proxy_cpu,omitempty"` // share of one core
	LoadCPU  float64 `json:"load_cpu,omitempty"`
	SinkCPU  float64 `json:"sink_cpu,omitempty"`
}

// Remark adds a remark.
func (m *Measurement) Remark(format string, args ...any) {
	m.Remarks = append(m.Remarks, fmt.Sprintf(format, args...))
}

func (m Measurement) p50() float64  { return m.P50 }
func (m Measurement) p99() float64  { return m.P99 }
func (m Measurement) rate() float64 { return m.Rate }

func (m Measurement) wakeUps() float64             { return m.WakeUps }
func (m Measurement) loopsInUse() float64          { return float64(m.LoopsInUse) }
func (m Measurement) endpointConnections() float64 { return float64(m.EndpointConnections) }

// values returns the values of all rounds, NaN for failed ones.
func (r Row) values() []float64 {
	return r.each(func(m Measurement) float64 { return m.Value })
}

func (r Row) each(figure func(Measurement) float64) []float64 {
	var all []float64
	for _, m := range r.Rounds {
		if m.Failed != "" {
			all = append(all, math.NaN())
			continue
		}
		all = append(all, figure(m))
	}
	return all
}
