// Package journal keeps the log, the recent events and the history of metrics, which operators see in `mqedge events`, `mqedge top` and the
// dashboard.
//
// Every log line of level info or above is also an event. Identical events are merged into one event with a count. The history, from which
// plots are drawn, has the samples of the last ten minutes and a summary of the last day. For each endpoint, the journal keeps only totals.
// The events, the history and the totals use a bounded amount of memory, and an upgrade passes them to the new process.
package journal
