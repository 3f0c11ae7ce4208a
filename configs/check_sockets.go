package configs

import (
	"fmt"
	"net/netip"
	"time"
)

// minKeepalive is the resolution of the kernel's keepalive. A shorter user timeout would end connections because of one late packet.
const minKeepalive = time.Second

// checkTCP checks how the kernel detects dead peers.
func (c *checker) checkTCP(t TCP, path string) {
	keepalive, timeout := path+".keepalive", path+".user_timeout"
	for at, value := range map[string]time.Duration{keepalive: t.KeepAlive, timeout: t.UserTimeout} {
		if value > 0 && value < minKeepalive {
			c.errorf(at, "%s is below the minimum of %s: raise it, or write 0s to turn it off",
				formatDuration(value), formatDuration(minKeepalive))
		}
	}
	if t.KeepAlive == 0 || t.UserTimeout == 0 || t.UserTimeout == Auto || c.failed(keepalive) || c.failed(timeout) {
		return
	}
	if t.UserTimeout <= t.KeepAlive {
		at := timeout
		if _, written := c.at[timeout]; !written {
			at = keepalive
		}
		c.warnf(at, "user_timeout (%s) is not longer than keepalive (%s), so one lost keepalive probe closes the connection: "+
			"set user_timeout to %s or more, or to auto",
			formatDuration(t.UserTimeout), formatDuration(t.KeepAlive), formatDuration(2*t.KeepAlive))
	}
}

// checkSourceAddresses checks the source addresses for connections to endpoints.
func (c *checker) checkSourceAddresses(u *Upstream, path string) {
	first := map[string]int{}
	families := map[string]bool{}
	for i, text := range u.SourceAddresses {
		at := fmt.Sprintf("%s.source_addresses[%d]", path, i)
		addr, err := netip.ParseAddr(text)
		if err != nil || c.failed(at) {
			return
		}
		if number, seen := first[text]; seen {
			c.errorf(at, "%s duplicates source address number %d: remove one of them", text, number)
			continue
		}
		first[text], families[family(addr)] = i+1, true
	}
	if len(families) != 1 {
		return
	}
	for i, e := range u.Endpoints {
		address, err := splitAddress(e.Address)
		if err == nil && address.ip.IsValid() && !families[family(address.ip)] {
			c.warnf(fmt.Sprintf("%s.endpoints[%d].address", path, i),
				"cannot be reached, as source_addresses has no %s address: add one", family(address.ip))
		}
	}
}

func family(a netip.Addr) string {
	if a.Is4() {
		return "IPv4"
	}
	return "IPv6"
}

// checkSource returns an address in its normal form, so that it can be compared.
func checkSource(text string) (string, error) {
	addr, err := netip.ParseAddr(text)
	if err != nil {
		if ap, err := netip.ParseAddrPort(text); err == nil {
			return "", fmt.Errorf("%s has a port, but the kernel chooses the source port: write %s", quote(text), ap.Addr().Unmap())
		}
		if p, err := netip.ParsePrefix(text); err == nil {
			return "", fmt.Errorf("%s is a range: write each address of this host, such as %s", quote(text), p.Addr().Unmap())
		}
		return "", fmt.Errorf("%s is not an IP address: write one of this host, such as 10.0.0.2", quote(text))
	}
	addr = addr.Unmap()
	switch {
	case addr.IsUnspecified():
		return "", fmt.Errorf("%s is the wildcard address: list the addresses of this host individually", text)
	case addr.IsMulticast():
		return "", fmt.Errorf("%s is a multicast address, which cannot be the source of a connection: write an address of this host", text)
	case addr.Zone() != "" || addr.Is6() && addr.IsLinkLocalUnicast():
		return "", fmt.Errorf("%s is a link-local address: write a routable address of this host", text)
	}
	return addr.String(), nil
}
