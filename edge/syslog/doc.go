// Package syslog sends log lines to a syslog server, over UDP, TCP or a local socket.
//
// A [Writer] blocks while it sends, and has no queue. Its users, the process log and the access log, queue their own lines and send them
// again after an error.
package syslog
