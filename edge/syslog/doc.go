// Package syslog sends log lines to a syslog server, over UDP, TCP or a local socket.
//
// A [Writer] blocks and has no queue. The logs that use it queue their lines, and send them again after an error.
package syslog
