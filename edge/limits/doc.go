// Package limits keeps a process within its limits on memory and open files.
//
// It measures both resources for package proxy/budget, which decides whether a further client fits. It also reports shortages, tunes the
// garbage collector, and returns memory to the host after bursts of connections. The package exports the process_* metrics too, because it
// already has a cheap count of the open files.
package limits
