// Package journal keeps the log, the events and the history of metrics for the operator.
//
// Every log line of level info and above is also an event. Equal events are merged and counted. The history has the samples of
// the last ten minutes, for plots. The memory for both is bounded, and an upgrade passes both on.
package journal
