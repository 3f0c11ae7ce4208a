// Package journal keeps the log, the events and the history of metrics for the operator.
//
// Every log line of level info and above is also an event. Equal events are merged and counted. The history has the samples of
// the last ten minutes and a summary of the last day, for plots. Of each endpoint, only totals are kept. The memory for all of these
// is bounded, and an upgrade passes them on.
package journal
