// Package limits keeps a process within its memory and its file descriptors. It
// measures both for the budget, reports shortages, paces the garbage collector,
// and returns memory to the host after bursts of connections. It also exports
// the process_ metrics, because it counts open files cheaply.
package limits
