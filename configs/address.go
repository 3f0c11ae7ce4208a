package configs

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// hostPort is a parsed address. Two spellings of the same address are equal.
type hostPort struct {
	host string     // normalised; "" means every address of the host, as does an unspecified ip
	ip   netip.Addr // zero if host is a name
	port int
}

var (
	hostName  = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_.])?$`)
	dotsOnly  = regexp.MustCompile(`^[0-9.]+$`)
	urlScheme = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+]*://`)
)

// splitAddress parses host:port. Its errors say what to write instead.
func splitAddress(text string) (hostPort, error) {
	if scheme := urlScheme.FindString(text); scheme != "" {
		return hostPort{}, fmt.Errorf("%s is a URL: write host:port, without %s", quote(text), scheme)
	}
	if strings.HasPrefix(text, "unix:") || strings.HasPrefix(text, "/") {
		return hostPort{}, fmt.Errorf("%s is a Unix socket, which is not supported here: write host:port", quote(text))
	}
	if addr, err := netip.ParseAddr(text); err == nil && !hasBracket(text) {
		if addr.Is6() {
			if host, port, _ := strings.CutLast(text, ":"); wholeNumber.MatchString(port) && checkHost(host) == nil {
				return hostPort{}, fmt.Errorf("%s needs brackets around the IPv6 address: write [%s]:%s", quote(text), host, port)
			}
			return hostPort{}, fmt.Errorf("%s has no port: write [%s]:PORT", quote(text), text)
		}
		return hostPort{}, fmt.Errorf("%s has no port: write %s:PORT", quote(text), text)
	}
	if wholeNumber.MatchString(text) {
		return hostPort{}, fmt.Errorf("%s has no host: write 0.0.0.0:%s, or 127.0.0.1:%s for this machine only", quote(text), text, text)
	}
	host, portText, found := strings.CutLast(text, ":")
	if !found {
		return hostPort{}, fmt.Errorf("%s has no port: write %s:PORT", quote(text), text)
	}
	port, err := strconv.Atoi(portText)
	if err != nil || portText != strconv.Itoa(port) {
		return hostPort{}, fmt.Errorf("%s is not a port: write a number from 1 to 65535", quote(portText))
	}
	if port < 0 || port > 65535 {
		return hostPort{}, fmt.Errorf("port %d is out of range: write a number from 1 to 65535", port)
	}
	a := hostPort{host: strings.ToLower(host), port: port}
	inner, bracketed := host, strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]")
	if bracketed {
		inner = host[1 : len(host)-1]
	}
	ip, err := netip.ParseAddr(inner)
	switch {
	case host == "":
	case hasBracket(inner):
		return hostPort{}, fmt.Errorf("%s has a stray bracket: write host:port, or [address]:port for IPv6", quote(text))
	case a.host == "localhost":
		a.ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		a.host = a.ip.String()
	case err == nil && ip.Is6() && !bracketed:
		return hostPort{}, fmt.Errorf("%s needs brackets around the IPv6 address: write [%s]:%d", quote(text), host, port)
	case err == nil && ip.Is6() == bracketed:
		a.ip = ip.Unmap()
		a.host = a.ip.String()
	case bracketed:
		return hostPort{}, fmt.Errorf("%s is not an IPv6 address: remove the brackets", quote(inner))
	default:
		if err := checkHost(host); err != nil {
			return hostPort{}, err
		}
	}
	return a, nil
}

// hasBracket is also needed for an address that package netip has parsed, because netip allows any character in a zone.
func hasBracket(text string) bool { return strings.ContainsAny(text, "[]") }

func checkHost(host string) error {
	if ip, err := netip.ParseAddr(host); err == nil && ip.Zone() == "" {
		return nil
	}
	switch {
	case dotsOnly.MatchString(host):
		return fmt.Errorf("%s is not an IPv4 address", quote(host))
	case len(host) > 253 || !hostName.MatchString(host):
		return fmt.Errorf("%s is not a host name or an IP address", quote(host))
	case strings.Contains(host, ".."):
		return fmt.Errorf("%s has two dots in a row: remove one, or add the missing part of the name", quote(host))
	}
	return nil
}

// CheckAuthority checks a host with an optional port, as in a URL or in the :authority of HTTP/2.
func CheckAuthority(text string) error {
	address := text
	if !strings.Contains(text, ":") || strings.HasSuffix(text, "]") {
		address += ":443"
	}
	if checkAddress(address) != nil {
		return fmt.Errorf("%s is not a host or host:port: write it without scheme and path, such as hooks.example.com", quote(text))
	}
	return nil
}

// checkHostPattern checks a host name in which * stands for any characters.
func checkHostPattern(text string) error {
	if strings.Contains(text, ", ") {
		return fmt.Errorf("%s is not a host name: write several names as a list, such as [a.example.com, b.example.com]", quote(text))
	}
	if _, err := netip.ParseAddr(text); err != nil && strings.ContainsAny(text, "/: ") {
		return fmt.Errorf(`%s is not a host name: write only the name, such as "*.example.com", without scheme, port and path`, quote(text))
	}
	return nil
}

// checkBind allows port 0, which means any free port, and an empty host, which means every address of the host.
func checkBind(text string) error {
	if strings.HasPrefix(text, "*:") {
		return fmt.Errorf("%s has * as its host, which is not supported: %s", quote(text), anyHostRemedy(text[1:]))
	}
	a, err := splitAddress(text)
	if err != nil {
		return err
	}
	if a.ip.Is6() && a.ip.IsMulticast() { // Linux lets a TCP socket bind a multicast address of IPv4.
		return fmt.Errorf("%s is a multicast address: write an address of this host, or [::]:%d", quote(text), a.port)
	}
	if needsZone(a.ip) {
		return fmt.Errorf("%s is a link-local address without a zone: add the name of the network interface, as in [%s%%eth0]:%d",
			quote(text), a.ip, a.port)
	}
	return nil
}

// needsZone reports whether the kernel refuses to bind ip, because ip is link-local and does not name its network interface.
func needsZone(ip netip.Addr) bool {
	return ip.Unmap().Is6() && ip.IsLinkLocalUnicast() && ip.Zone() == ""
}

func checkAddress(text string) error {
	a, err := splitAddress(text)
	switch {
	case err != nil:
		return err
	case a.host == "":
		return fmt.Errorf("%s has no host: write host:port", quote(text))
	case a.port == 0:
		return errors.New("cannot connect to port 0: write the port that the server listens on")
	}
	return nil
}

// BindsOverlap reports whether the system would refuse to listen on both addresses. It resolves no names, and an invalid address overlaps none.
func BindsOverlap(a, b string) bool {
	x, errA := splitAddress(a)
	y, errB := splitAddress(b)
	return errA == nil && errB == nil && x.overlaps(y)
}

// overlaps reports whether the system would refuse to listen on both.
func (a hostPort) overlaps(b hostPort) bool {
	if a.port != b.port || a.port == 0 {
		return false
	}
	return a.covers(b) || b.covers(a)
}

// covers reports whether a listener on a receives connections to b. An empty host and [::] include both IP families. 0.0.0.0
// includes only IPv4, but also counts as covering [::], because the two binds conflict.
func (a hostPort) covers(b hostPort) bool {
	switch {
	case a.host == "" || a.ip == netip.IPv6Unspecified():
		return true
	case a.ip == netip.IPv4Unspecified():
		return !b.ip.Is6() || b.ip.IsUnspecified()
	}
	return a == b
}

// reaches reports whether a connection to a certainly reaches a listener on bind, on the same host.
func (a hostPort) reaches(bind hostPort) bool {
	if a.port != bind.port {
		return false
	}
	return a == bind || (a.ip.IsLoopback() || a.ip.IsUnspecified()) && bind.covers(a)
}
