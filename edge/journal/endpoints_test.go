package journal

import (
	"io"
	"strconv"
	"testing"
	"time"
)

func TestAnEndpointKeepsItsTotalsWhileItIsGoneAndInTheNextProcess(t *testing.T) {
	key := EndpointKey{Upstream: "emqx", Address: "10.0.0.1:1883", Name: "node1"}
	j := New(io.Discard)
	for i, sample := range []map[EndpointKey]EndpointSample{
		{key: {}}, // No time has passed yet.
		{key: {Connections: 9, InService: true}},
		{key: {Connections: 9}},
		{},
		{key: {Connections: 4, InService: true}},
	} {
		next := New(io.Discard)
		next.RestoreEndpoints(viaJSON(t, j.SaveEndpoints()))
		j = next
		j.AddSample(noon.Add(time.Duration(i)*SampleEvery), Sample{Endpoints: sample})
	}
	want := EndpointTotals{CountedSince: noon, PeakConnections: 9, PeakAt: noon.Add(SampleEvery), OutOfServiceSeconds: 4}
	if got := j.Endpoint(key); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestEndpointsThatAreGoneAreForgotten(t *testing.T) {
	const each = 1000
	j := New(io.Discard)
	key := func(round, i int) EndpointKey { return EndpointKey{Address: strconv.Itoa(round*each + i)} }
	for round := range 8 {
		sample := make(map[EndpointKey]EndpointSample)
		for i := range each {
			sample[key(round, i)] = EndpointSample{Connections: 1}
		}
		j.AddSample(noon.Add(time.Duration(round)*SampleEvery), Sample{Endpoints: sample})
	}
	if n := len(j.SaveEndpoints().Records); n != each+maxGone || j.Endpoint(key(3, 0)).PeakConnections != 1 {
		t.Errorf("%d endpoints are kept, want the current ones and the %d that left last", n, maxGone)
	}
	j.AddSample(noon.Add(rememberGoneFor+time.Minute), Sample{})
	if n := len(j.SaveEndpoints().Records); n != 0 {
		t.Errorf("%d endpoints are kept after a day", n)
	}
}
