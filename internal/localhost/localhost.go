// Package localhost names the two loopback addresses by which a broker tells the clients of its own host from the remote clients that
// mqedge passes on. Before 6.3, EMQX's default ACL lets 127.0.0.1 use every topic, and does not trust 127.0.0.2.
//
// Package access decides who is remote, and package dial chooses the source address.
package localhost

import "net/netip"

// Addr returns 127.0.0.1.
func Addr() netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 1}) }

// ForRemote returns 127.0.0.2, which stands for a remote client wherever a broker would otherwise see 127.0.0.1.
func ForRemote() netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, 2}) }
