package journal

// Sample has the values of one moment, by name. Values can be [Unknown].
type Sample struct {
	Listeners map[string]ListenerSample
	Upstreams map[string]UpstreamSample
	Calls     map[string]CallSample          // For upstreams that carry gRPC calls.
	Endpoints map[EndpointKey]EndpointSample // They have totals, not series, because there may be thousands.
}

// ListenerSample is one value of each series of [ListenerHistory].
type ListenerSample struct {
	Active, Accepted, Served, Refused, BytesIn, BytesOut, MessagesIn, MessagesOut, ActiveGRPC float32
}

// UpstreamSample is one value of each series of [UpstreamHistory].
type UpstreamSample struct {
	Connections, Connects, Failures float32
	Answer, Slowest                 float32 // Seconds from CONNECT to CONNACK, at the median and the slowest endpoint.
}

// CallSample is one value of each series of [CallHistory].
type CallSample struct {
	Rate, Errors, Mean, P99 float32
}

// The order of the series in a [track], the history of one listener or upstream.
const (
	seriesActive = iota
	seriesAccepted
	seriesServed
	seriesRefused
	seriesIn
	seriesOut
	seriesMessagesIn
	seriesMessagesOut
	seriesActiveGRPC
	listenerSeriesCount
)

const (
	seriesConnections = iota
	seriesConnects
	seriesFailures
	seriesLatency
	seriesSlowest
)

const (
	seriesRate = iota
	seriesErrors
	seriesMean
	seriesP99
)

func (s ListenerSample) values() []float32 {
	return []float32{
		seriesActive: s.Active, seriesAccepted: s.Accepted, seriesServed: s.Served, seriesRefused: s.Refused, seriesIn: s.BytesIn, seriesOut: s.BytesOut,
		seriesMessagesIn: s.MessagesIn, seriesMessagesOut: s.MessagesOut, seriesActiveGRPC: s.ActiveGRPC,
	}
}

func (s UpstreamSample) values() []float32 {
	return []float32{
		seriesConnections: s.Connections, seriesConnects: s.Connects, seriesFailures: s.Failures,
		seriesLatency: s.Answer, seriesSlowest: s.Slowest,
	}
}

func (s CallSample) values() []float32 {
	return []float32{seriesRate: s.Rate, seriesErrors: s.Errors, seriesMean: s.Mean, seriesP99: s.P99}
}

func valuesOf[S interface{ values() []float32 }](samples map[string]S) map[string][]float32 {
	out := make(map[string][]float32, len(samples))
	for name, s := range samples {
		out[name] = s.values()
	}
	return out
}
