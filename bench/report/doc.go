// Package report holds the results of a benchmark run, and writes them as tables and as a chart.
package report
