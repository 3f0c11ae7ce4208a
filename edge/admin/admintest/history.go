package admintest

import (
	"math"
	"time"

	"github.com/mqedge/mqedge/edge/journal"
)

// history returns made-up samples. Each series is made by wave, from a usual value, a deviation, and the number of unknown samples.
func history(now time.Time, seconds float64, wave func(base, swing float64, from int) journal.Series) journal.History {
	return journal.History{Seconds: seconds, Last: 300, Time: now,
		Listeners: []journal.ListenerHistory{
			{Name: "mqtts", Active: wave(47000, 900, 0), Accepted: wave(120, 40, 0), Served: wave(117, 38.5, 0), Refused: wave(3, 1.5, 0),
				BytesIn: wave(9e6, 2e6, 0), BytesOut: wave(4e6, 1e6, 0),
				MessagesIn: wave(41000, 9000, 0), MessagesOut: wave(18000, 4000, 0)},
			{Name: "wss", Active: wave(3000, 90, 0), Accepted: wave(9, 4, 0), Served: wave(9, 4, 0), Refused: wave(0, 0, 0),
				BytesIn: wave(2e5, 2e4, 0), BytesOut: wave(9e4, 1e4, 0),
				MessagesIn: wave(900, 90, 0), MessagesOut: wave(410, 45, 0)},
			{Name: "hooks", Active: wave(4, 0, 60), ActiveGRPC: wave(4, 0, 60), Accepted: wave(0, 0, 60), Served: wave(0, 0, 60), Refused: wave(0, 0, 60),
				BytesIn: wave(3e5, 1e5, 60), BytesOut: wave(1e5, 3e4, 60),
				MessagesIn: wave(0, 0, 300), MessagesOut: wave(0, 0, 300)},
		},
		Upstreams: []journal.UpstreamHistory{
			{Name: "emqx", Connections: wave(50000, 900, 0), Connects: wave(130, 40, 0), Failures: wave(.2, .1, 0), Answer: wave(.004, .0006, 0), Slowest: wave(.4, .15, 0)},
			{Name: "hooks", Connections: wave(2, 0, 60), Connects: wave(0, 0, 60), Failures: wave(0, 0, 60), Calls: &journal.CallHistory{
				Rate: wave(2300, 400, 60), Errors: wave(1, .5, 60), Mean: wave(.0012, .0002, 60), P99: wave(.008, .002, 60),
			}},
		},
	}
}

// day returns a made-up day. In one period at night, connections dropped and many clients were refused for a moment.
func day(now time.Time) journal.Day {
	const outage = 170
	shifted := func(by float64) journal.History {
		return history(now, 300, func(base, swing float64, from int) journal.Series { return wave(base+by*swing, swing, from) })
	}
	d := journal.Day{Mean: shifted(0), Min: shifted(-.25), Max: shifted(1)}
	d.Min.Listeners[0].Active[outage], d.Mean.Listeners[0].Active[outage] = 9000, 38_000
	d.Max.Listeners[0].Refused[outage], d.Mean.Listeners[0].Refused[outage] = 640, 55
	return d
}

// wave is a made-up series.
func wave(base, swing float64, from int) journal.Series {
	out := make(journal.Series, 300)
	for i := range out {
		if i < from {
			out[i] = float32(math.NaN())
			continue
		}
		x := float64(i)
		out[i] = float32(base + swing*(math.Sin(x/23)+.5*math.Sin(x/7+1)+.25*math.Sin(x/2.3)))
	}
	return out
}
