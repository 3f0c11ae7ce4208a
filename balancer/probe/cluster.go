package probe

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

const (
	metricsPath   = "/api/v5/prometheus/stats" // it needs no credentials unless prometheus.enable_basic_auth is set
	runningMetric = "emqx_cluster_nodes_running"
)

// RunningNodes asks the EMQX node on the host of addr how many nodes of its cluster it is connected to, including itself.
func (e *EMQX) RunningNodes(ctx context.Context, addr string) (running int, err error) {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	err = e.api().get(ctx, addr, metricsPath, func(path string, r *http.Response) (err error) {
		if r.StatusCode != http.StatusOK {
			return unexpected(path, r)
		}
		for lines := bufio.NewScanner(r.Body); lines.Scan(); {
			if line := lines.Text(); strings.HasPrefix(line, runningMetric+" ") || strings.HasPrefix(line, runningMetric+"{") {
				running, err = strconv.Atoi(line[strings.LastIndexByte(line, ' ')+1:])
				return err
			}
		}
		return fmt.Errorf("the response to GET %s does not contain the metric %s", path, runningMetric)
	})
	return running, err
}
