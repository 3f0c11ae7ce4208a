// Package freebind lets a socket listen on an address that the host gets only later, such as one that keepalived moves.
package freebind
