package configs

import (
	"strings"
	"testing"
)

func TestARateHasAQueueUnlessZeroIsWritten(t *testing.T) {
	for keys, want := range map[string]int{
		"": 0,
		"connect_rate: {per_second: 0, queue: 0}":                        0,
		"connect_rate: {per_second: 10}":                                 10,
		"connect_rate: {per_second: 10, wait: 2s}":                       10,
		"connect_rate: {per_second: 10, queue: 0}":                       0,
		"connect_rate: {per_second: 1000000}":                            maxQueue,
		"connect_rate: {per_second: 10}, max_half_open: 1":               0,
		"connect_rate: {per_second: 10}, max_half_open: 20":              9,
		"connect_rate: {per_second: 50}, max_connections: 21":            10,
		"connect_rate: {per_second: 10, queue: 70}, max_connections: 21": 70,
	} {
		written := parseValid(t, withKeys(keys, ""))
		for _, cfg := range []*Config{written, parseValid(t, written.YAML()), parseValid(t, written.Short(nil))} {
			if got, _ := cfg.Listeners["mqtt"].Rates(); got.Queue != want {
				t.Errorf("%q: the queue holds %d, want %d", keys, got.Queue, want)
			}
		}
	}
}

func TestDefaultQueuesShareWhatWrittenOnesLeave(t *testing.T) {
	l := Listener{MaxHalfOpen: 100, ConnectRate: Rate{PerSecond: 100}, TLS: &TLS{FullHandshakes: Rate{PerSecond: 100}}}
	if connects, handshakes := l.Rates(); connects.Queue != 24 || handshakes.Queue != 24 {
		t.Errorf("got %+v and %+v", connects, handshakes)
	}
	for written, want := range map[int]int{0: 49, 40: 9, 99: 0} {
		l.ConnectRate.Queue, l.ConnectRate.QueueWritten = written, true
		if _, handshakes := l.Rates(); handshakes.Queue != want {
			t.Errorf("beside a queue of %d: got %d, want %d", written, handshakes.Queue, want)
		}
	}
}

func TestTheAPIShowsTheDefaultQueueAsANumber(t *testing.T) {
	cfg := parseValid(t, withKeys("connect_rate: {per_second: 7}", ""))
	if text := string(cfg.Public()); !strings.Contains(text, " queue: 7\n") || cfg.Listeners["mqtt"].ConnectRate.Queue != 0 {
		t.Errorf("the queue is missing, or printing has changed the configuration:\n%s", text)
	}
}
