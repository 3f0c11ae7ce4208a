//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// scrape returns the metrics of mqedge in Prometheus' text format.
func scrape(ctx context.Context, admin string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+admin+"/metrics", nil)
	if err != nil {
		return "", err
	}
	request.Close = true // An open connection would be counted.
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", fmt.Errorf("metrics of mqedge: %w", err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return "", fmt.Errorf("metrics of mqedge: %w", err)
	}
	return string(text), nil
}

// series returns the value of a metric for each set of labels.
func series(text, name string) (values []int, err error) {
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, name+" ") && !strings.HasPrefix(line, name+"{") {
			continue
		}
		value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' ')+1:]), 64)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		values = append(values, int(value))
	}
	if len(values) == 0 {
		return nil, fmt.Errorf("no metric %s", name)
	}
	return values, nil
}

// gauge returns the sum of a metric over all labels.
func gauge(text, name string) (sum int, err error) {
	values, err := series(text, name)
	for _, value := range values {
		sum += value
	}
	return sum, err
}

// countLoops asks mqedge how many of its event loops have connections, and how many there are.
func countLoops(ctx context.Context, admin string) (inUse, all int, err error) {
	text, err := scrape(ctx, admin)
	if err != nil {
		return 0, 0, err
	}
	loops, err := series(text, "mqedge_relay_connections")
	inUse = slicesx.Count(loops, func(connections int) bool { return connections > 0 })
	return inUse, len(loops), err
}
