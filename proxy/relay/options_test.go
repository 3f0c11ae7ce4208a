package relay

import (
	"testing"
	"time"
)

func TestEverySpreadScheduleGivesUpAtTheConfiguredTime(t *testing.T) {
	for _, c := range []struct {
		tcp  TCP
		want int // seconds of silence
	}{
		{TCP{KeepAlive: 30 * time.Second, UserTimeout: time.Minute}, 60},
		{TCP{KeepAlive: time.Minute, UserTimeout: 90 * time.Second}, 90},
		{TCP{KeepAlive: 10 * time.Second, UserTimeout: time.Hour}, 3600},
		{TCP{KeepAlive: 30 * time.Second, ProbeFor: 15 * time.Minute}, 930},
		{TCP{KeepAlive: time.Second, ProbeFor: 15 * time.Minute}, 901},
		{TCP{KeepAlive: 9 * time.Hour, ProbeFor: 15 * time.Minute}, 33300},
		{TCP{KeepAlive: 30 * time.Second}, 60},
		{TCP{KeepAlive: 2 * time.Hour}, 7260},
	} {
		for range 1000 {
			p := c.tcp.jitteredProbes()
			lastProbe, end := p.idle+(p.count-1)*p.interval, p.idle+p.count*p.interval
			if lastProbe >= c.want || end < c.want {
				t.Fatalf("%+v: %+v sends its last probe after %d s and ends after %d s, want %d s between them", c.tcp, p, lastProbe, end, c.want)
			}
			if p.idle > seconds(c.tcp.KeepAlive) || p.count < minProbes || p.count > maxProbes {
				t.Fatalf("%+v: %+v", c.tcp, p)
			}
		}
	}
}

func TestProbesAndTheirRepetitionsAreSpread(t *testing.T) {
	const connections = 100_000
	tcp := TCP{KeepAlive: 30 * time.Second, ProbeFor: 15 * time.Minute}
	first, together := make(map[int]int), make(map[probeSchedule]int)
	for range connections {
		p := tcp.jitteredProbes()
		first[p.idle]++
		together[p]++
	}
	for second, n := range first {
		if n > connections/10 {
			t.Errorf("%d connections are first probed after %d s", n, second)
		}
	}
	for p, n := range together {
		if n > connections/100 {
			t.Errorf("%d connections stay together with %+v", n, p)
		}
	}
}
