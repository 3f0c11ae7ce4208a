// Package sockets finds, among the sockets that a process was given, the one for an address, and waits for addresses that another process still has.
package sockets
