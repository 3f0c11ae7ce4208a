// Package freebind lets a socket listen on an IP address that the host does not have yet. For example, a standby can listen on a virtual IP
// before keepalived moves that address to it.
package freebind
