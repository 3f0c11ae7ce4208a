package limits

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"os"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/budget"
)

// scrape returns the type and help text, and the value, of each metric of c.
func scrape(t *testing.T, c prometheus.Collector) (texts map[string]string, values map[string]float64) {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	must.Succeed(t, err)
	texts, values = make(map[string]string), make(map[string]float64)
	for _, f := range families {
		metric := f.GetMetric()[0]
		texts[f.GetName()] = f.GetType().String() + " " + f.GetHelp()
		values[f.GetName()] = metric.GetGauge().GetValue() + metric.GetCounter().GetValue()
	}
	return texts, values
}

func TestProcessMetricsMatchThoseOfClientGolang(t *testing.T) {
	l := New(Options{Budget: budget.New(), Connections: func() (uint64, int) { return 0, 0 }})
	l.files.countOthers()
	library := collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})
	wantTexts, before := scrape(t, library)
	texts, values := scrape(t, NewProcessCollector(l))
	_, after := scrape(t, library)
	if !maps.Equal(texts, wantTexts) {
		t.Errorf("got %q\nwant %q", texts, wantTexts)
	}
	for _, name := range []string{
		"process_cpu_seconds_total", "process_max_fds", "process_virtual_memory_max_bytes", "process_start_time_seconds",
		"process_network_receive_bytes_total", "process_network_transmit_bytes_total",
	} {
		if values[name] < before[name] || values[name] > after[name] {
			t.Errorf("%s is %v, want %v to %v", name, values[name], before[name], after[name])
		}
	}
	// These can rise and fall between two scrapes.
	for _, name := range []string{"process_open_fds", "process_resident_memory_bytes", "process_virtual_memory_bytes"} {
		if math.Abs(values[name]-after[name]) > after[name]/2 {
			t.Errorf("%s is %v, want about %v", name, values[name], after[name])
		}
	}
}

func TestAScrapeDoesNotListOpenFilesOnOldKernels(t *testing.T) {
	for _, bound := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			b, connections := budget.New(), 0
			l := New(Options{
				Budget: b, Connections: func() (uint64, int) { return 0, connections }, Logger: slog.New(slog.DiscardHandler), BoundConnections: bound,
			})
			l.files.kernel = func() int { return 0 }
			collector := NewProcessCollector(l)
			if texts, _ := scrape(t, collector); texts["process_open_fds"] != "" {
				t.Error("open files are exported before they were counted")
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go l.Run(ctx)
			synctest.Wait()
			_, idle := scrape(t, collector)
			if idle["process_open_fds"] < 3 {
				t.Errorf("%v files are open without connections, want at least 3", idle["process_open_fds"])
			}

			// Only a listing would find this file.
			unknown, err := os.Open(os.DevNull)
			must.Succeed(t, err)
			defer unknown.Close()
			connections = 250_000
			b.Force(budget.Request, budget.Amount{Files: 7})
			_, busy := scrape(t, collector)
			if more := busy["process_open_fds"] - idle["process_open_fds"]; more != 500_007 {
				t.Errorf("with BoundConnections %v, %v more files are open, want 500007", bound, more)
			}
			cancel()
			synctest.Wait()
		})
	}
}
