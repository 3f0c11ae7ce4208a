package gossip

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Announcement is an endpoint that a node announces. Here, a node is a gossip member, not an EMQX node.
type Announcement struct {
	Service string
	Addr    string            // IP:port; an empty host stands for the address at which others reach this node
	Weight  uint32            // 0 means 1
	Health  Health            // result of the announcer's own check
	Tags    map[string]string // for people, such as zone
	Facts   map[string]string // properties that clients of the endpoint need, such as send_proxy
}

// Health is the result of the announcer's own check of an endpoint.
type Health uint8

const (
	Up       Health = iota
	Draining        // it wants no new connections
	Down
)

func (h Health) String() string {
	switch h {
	case Up:
		return "up"
	case Draining:
		return "draining"
	default:
		return "down"
	}
}

// These limits apply both to what a node sends and to what it accepts.
const (
	maxAnnouncements = 4096 // Announcements per node.
	maxPairs         = 16   // Tags, or facts, per endpoint.
	maxName          = 128  // Bytes per service, node, tag or kind name.
	maxValue         = 256  // Bytes per tag or fact value.
)

// MaxAnnouncements is the maximum number of endpoints that a node may announce.
const MaxAnnouncements = maxAnnouncements

// CheckAnnouncementCount returns an error if one node cannot announce that many endpoints. It needs no node, so that a configuration can be
// checked by the same rule before it runs.
func CheckAnnouncementCount(count int) error {
	if count > maxAnnouncements {
		return fmt.Errorf("%d endpoints exceed the maximum of %d per host", count, maxAnnouncements)
	}
	return nil
}

// announcement is an Announcement with its address resolved. It is immutable, because sets share it.
type announcement struct {
	service string
	addr    netip.AddrPort
	weight  uint32
	health  Health
	tags    map[string]string
	facts   map[string]string
}

// endpointKey identifies an announcement of a node.
type endpointKey struct {
	service string
	addr    netip.AddrPort
}

func (a announcement) key() endpointKey { return endpointKey{a.service, a.addr} }

func (a announcement) equal(other announcement) bool {
	return a.key() == other.key() && a.weight == other.weight && a.health == other.health &&
		maps.Equal(a.tags, other.tags) && maps.Equal(a.facts, other.facts)
}

// check returns an error if the announcement is invalid. Its address is checked by resolve.
func (a Announcement) check() error {
	if !isName(a.Service) {
		return fmt.Errorf("service %q: the name must have 1 to %d printable characters", a.Service, maxName)
	}
	if a.Health > Down {
		return fmt.Errorf("health %d: must be up, draining or down", a.Health)
	}
	for what, pairs := range map[string]map[string]string{"tags": a.Tags, "facts": a.Facts} {
		if len(pairs) > maxPairs {
			return fmt.Errorf("%d %s exceed the maximum of %d", len(pairs), what, maxPairs)
		}
		for k, v := range pairs {
			if !isName(k) || !isText(v, maxValue) {
				return fmt.Errorf("%s: %q=%q: expected a printable name of up to %d bytes and a printable value of up to %d bytes", what, k, v, maxName, maxValue)
			}
		}
	}
	return nil
}

// resolve parses the address, and replaces an empty host by ownIP.
func (a Announcement) resolve(ownIP netip.Addr) (announcement, error) {
	host, port, err := net.SplitHostPort(a.Addr)
	if err != nil {
		return announcement{}, fmt.Errorf("address %q: expected IP:port, or :port for this host's own address", a.Addr)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 {
		return announcement{}, fmt.Errorf("address %q: the port must be from 1 to 65535", a.Addr)
	}
	addr := ownIP
	if host != "" {
		if addr, err = netip.ParseAddr(host); err != nil || addr.Zone() != "" {
			return announcement{}, fmt.Errorf("address %q: expected an IP address, because other members check it against gossip.allow; leave the host empty to use this host's address", a.Addr)
		}
	}
	return announcement{
		service: a.Service,
		addr:    netip.AddrPortFrom(addr.Unmap(), uint16(number)),
		weight:  max(a.Weight, 1),
		health:  a.Health,
		tags:    maps.Clone(a.Tags),
		facts:   maps.Clone(a.Facts),
	}, nil
}

// isName reports whether s can be displayed and logged unchanged.
func isName(s string) bool { return s != "" && isText(s, maxName) }

func isText(s string, limit int) bool {
	return len(s) <= limit && utf8.ValidString(s) &&
		strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) < 0
}
