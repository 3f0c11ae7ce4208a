package limits

import (
	"runtime"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/procfs"
)

// The names, help texts and types are those of client_golang's process collector.
var (
	cpuDesc        = prometheus.NewDesc("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", nil, nil)
	openFilesDesc  = prometheus.NewDesc("process_open_fds", "Number of open file descriptors.", nil, nil)
	maxFilesDesc   = prometheus.NewDesc("process_max_fds", "Maximum number of open file descriptors.", nil, nil)
	virtualDesc    = prometheus.NewDesc("process_virtual_memory_bytes", "Virtual memory size in bytes.", nil, nil)
	maxVirtualDesc = prometheus.NewDesc("process_virtual_memory_max_bytes", "Maximum amount of virtual memory available in bytes.", nil, nil)
	residentDesc   = prometheus.NewDesc("process_resident_memory_bytes", "Resident memory size in bytes.", nil, nil)
	startDesc      = prometheus.NewDesc("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", nil, nil)
	receivedDesc   = prometheus.NewDesc("process_network_receive_bytes_total", "Number of bytes received by the process over the network.", nil, nil)
	sentDesc       = prometheus.NewDesc("process_network_transmit_bytes_total", "Number of bytes sent by the process over the network.", nil, nil)
)

// processCollector exports the process_ metrics on Linux. It omits a metric that cannot be read.
//
// Before Linux 6.2, client_golang's collector lists all open files for each scrape, and it has no option to omit that. With 250,000
// connections, a listing takes seconds and fills kernel caches that count against the memory limit.
type processCollector struct{ files *fileCounter }

// NewProcessCollector returns a collector of the usual process_ metrics. On Linux, it takes the number of open files from l.
func NewProcessCollector(l *Limits) prometheus.Collector {
	if runtime.GOOS != "linux" {
		return collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})
	}
	return processCollector{l.files}
}

func (c processCollector) Describe(out chan<- *prometheus.Desc) {
	out <- cpuDesc
	out <- openFilesDesc
	out <- maxFilesDesc
	out <- virtualDesc
	out <- maxVirtualDesc
	out <- residentDesc
	out <- startDesc
	out <- receivedDesc
	out <- sentDesc
}

func (c processCollector) Collect(out chan<- prometheus.Metric) {
	// Before Linux 6.2 the count is an estimate, which is zero until [Limits.Run] has started.
	if open := c.files.read().open; open > 0 {
		out <- prometheus.MustNewConstMetric(openFilesDesc, prometheus.GaugeValue, float64(open))
	}
	self, err := procfs.Self()
	if err != nil {
		return
	}
	collectUsage(out, self)
	collectLimits(out, self)
	collectNetwork(out, self)
}

func collectUsage(out chan<- prometheus.Metric, self procfs.Proc) {
	stat, err := self.Stat()
	if err != nil {
		return
	}
	out <- prometheus.MustNewConstMetric(cpuDesc, prometheus.CounterValue, stat.CPUTime())
	out <- prometheus.MustNewConstMetric(virtualDesc, prometheus.GaugeValue, float64(stat.VirtualMemory()))
	out <- prometheus.MustNewConstMetric(residentDesc, prometheus.GaugeValue, float64(stat.ResidentMemory()))
	if started, err := stat.StartTime(); err == nil {
		out <- prometheus.MustNewConstMetric(startDesc, prometheus.GaugeValue, started)
	}
}

func collectLimits(out chan<- prometheus.Metric, self procfs.Proc) {
	limits, err := self.Limits()
	if err != nil {
		return
	}
	out <- prometheus.MustNewConstMetric(maxFilesDesc, prometheus.GaugeValue, float64(limits.OpenFiles))
	out <- prometheus.MustNewConstMetric(maxVirtualDesc, prometheus.GaugeValue, float64(limits.AddressSpace))
}

func collectNetwork(out chan<- prometheus.Metric, self procfs.Proc) {
	netstat, err := self.Netstat()
	if err != nil {
		return
	}
	var received, sent float64
	if netstat.InOctets != nil {
		received = *netstat.InOctets
	}
	if netstat.OutOctets != nil {
		sent = *netstat.OutOctets
	}
	out <- prometheus.MustNewConstMetric(receivedDesc, prometheus.CounterValue, received)
	out <- prometheus.MustNewConstMetric(sentDesc, prometheus.CounterValue, sent)
}
