package edge

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

func (e *Edge) reconnectsState() component.State[any] {
	save := func() []reconnect.Record { return e.reconnects.Save(time.Now()) }
	restore := func(saved []reconnect.Record) { e.reconnects.Restore(saved, time.Now()) }
	return component.Keep(save, restore, "reconnects").Optional()
}

func (e *Edge) reconnectsMetric() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "mqedge_reconnecting_clients", Help: "MQTT client ids that reconnect unusually often.",
	}, func() float64 { return float64(e.reconnects.Active(time.Now())) })
}

func (s source) Reconnects(clientID string) reconnect.Report {
	return s.e.reconnects.Report(clientID, time.Now())
}

func (s source) Reconnecting() int { return s.e.reconnects.Active(time.Now()) }
