package journal

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// History is the response of /api/v1/history: samples at regular intervals, for plots.
type History struct {
	Seconds   float64           `json:"seconds"` // The interval between samples.
	Last      uint64            `json:"last"`    // The latest sample's sequence number, from 1.
	Time      time.Time         `json:"time"`    // The latest sample's time.
	Listeners []ListenerHistory `json:"listeners"`
	Upstreams []UpstreamHistory `json:"upstreams"`
}

// ListenerHistory is the history of a listener. All series have the same length and end with the latest sample. Rates are per
// second.
type ListenerHistory struct {
	Name     string `json:"name"`
	Active   Series `json:"active"`    // connections
	Accepted Series `json:"accepted"`  // rate of all new connections, including those that are then refused
	Served   Series `json:"served"`    // rate
	Refused  Series `json:"refused"`   // rate
	BytesIn  Series `json:"bytes_in"`  // rate
	BytesOut Series `json:"bytes_out"` // rate

	MessagesIn  Series `json:"messages_in"`  // rate; unknown unless the protocol is MQTT
	MessagesOut Series `json:"messages_out"` // rate; as above
	ActiveGRPC  Series `json:"active_grpc"`  // the gRPC connections among Active
}

// UpstreamHistory is the history of an upstream.
type UpstreamHistory struct {
	Name        string `json:"name"`
	Connections Series `json:"connections"`
	Connects    Series `json:"connects"` // rate
	Failures    Series `json:"failures"` // rate of failed connects
	Answer      Series `json:"answer"`   // seconds from CONNECT to CONNACK: the median of the endpoints' medians
	Slowest     Series `json:"slowest"`  // like Answer, for the slowest endpoint

	Calls *CallHistory `json:"calls,omitempty"` // Nil unless the upstream carries gRPC calls.
}

// CallHistory is the history of the gRPC calls of an upstream.
type CallHistory struct {
	Rate   Series `json:"rate"`
	Errors Series `json:"errors"` // rate of calls with a status other than OK
	Mean   Series `json:"mean"`   // seconds until the answer
	P99    Series `json:"p99"`    // 99th percentile, in seconds
}

// Series has values over time. Unknown values are NaN, and null in JSON.
type Series []float32

// MarshalJSON implements json.Marshaler.
func (s Series) MarshalJSON() ([]byte, error) {
	out := make([]byte, 0, 2+4*len(s))
	out = append(out, '[')
	for i, v := range s {
		if i > 0 {
			out = append(out, ',')
		}
		if isUnknown(v) || math.IsInf(float64(v), 0) {
			out = append(out, "null"...)
			continue
		}
		if v == float32(math.Trunc(float64(v))) {
			out = strconv.AppendFloat(out, float64(v), 'f', -1, 32)
			continue
		}
		out = strconv.AppendFloat(out, float64(v), 'g', 4, 32) // precise enough for a plot
	}
	return append(out, ']'), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *Series) UnmarshalJSON(b []byte) error {
	var values []*float32
	if err := json.NewDecoder(bytes.NewReader(b)).Decode(&values); err != nil {
		return err
	}
	*s = make(Series, len(values))
	for i, v := range values {
		if v == nil {
			(*s)[i] = float32(math.NaN())
			continue
		}
		(*s)[i] = *v
	}
	return nil
}

// MarshalJSON implements json.Marshaler.
func (h History) MarshalJSON() ([]byte, error) {
	type plain History
	h.Listeners, h.Upstreams = slicesx.OrEmpty(h.Listeners), slicesx.OrEmpty(h.Upstreams)
	return json.Marshal(plain(h))
}
