// Package accesslog writes the access log, which has one line for each connection or HTTP request that has ended or was refused. A line is
// JSON, or follows a template with nginx's variables, such as "$remote_addr $status $reason".
//
// Package edge parses the configured format with [Compile], opens the file with [Open], and runs [Log.Run]. The listeners in package proxy
// fill in a [Record] for each connection, and pass it to [Log.Log].
//
// A slow disk must never delay clients. So Log.Log only formats the line into a buffer of limited size, and never blocks. Log.Run writes
// that buffer to the file. If the buffer is full, the line is dropped, and the loss is counted and reported. [Log.Written] and [Log.Lost]
// return the counts, and [NewCollector] exports them as a metric.
//
// The package knows nothing about sockets, listeners or the configuration file. variables.go and nginx.go define the variables, format.go
// compiles the templates, file.go opens the file, reopen.go follows log rotations, and writer.go writes the lines.
package accesslog
