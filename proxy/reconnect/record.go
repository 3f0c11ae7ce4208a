package reconnect

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/proxy/device"
)

const (
	maxRecent = 16  // connections in a record; at least Threshold
	maxID     = 256 // bytes of a client id that are kept
	maxName   = 128 // bytes of a user name or common name that are kept
)

// Origin is what mqedge knows about the device behind a connection.
type Origin struct {
	Address    netip.Addr `json:"address"` // from a PROXY header or a forwarding header, if one was trusted
	Listener   string     `json:"listener"`
	Username   string     `json:"username"`
	CommonName string     `json:"common_name"` // The name in the verified client certificate.
	Version    string     `json:"mqtt_version"`
	KeepAlive  uint16     `json:"keepalive"` // in seconds, as the client asked for
}

// Connection is an MQTT connection that a broker had accepted, and that the client or the broker has ended.
type Connection struct {
	Origin
	Start time.Time `json:"start"` // when mqedge accepted it
	End   time.Time `json:"end"`

	Node       string `json:"node,omitempty"`        // The endpoint's node, or else its name or address.
	ByBroker   bool   `json:"by_broker"`             // The broker ended it, not the client.
	BrokerCode byte   `json:"broker_code,omitempty"` // The reason code of the broker's DISCONNECT.
	device.Loss
}

// Record has the latest connections of a client id that keeps reconnecting to one upstream. The [Tracker] only counts an id's first few
// connections, and then creates the record. A binary upgrade hands records over as JSON, so do not change the meaning of a field.
type Record struct {
	Key      uint64       `json:"key"` // the hash of the client id and the upstream
	Upstream string       `json:"upstream"`
	ID       []byte       `json:"id"`       // the first maxID bytes
	First    time.Time    `json:"first"`    // when the first counted connection ended
	Count    uint64       `json:"count"`    // connections since then
	Recent   []Connection `json:"recent"`   // in the order of their ends; never empty
	Reported time.Time    `json:"reported"` // when the id last reached the Threshold; zero if never
}

// add appends a connection, and updates Reported if the latest Threshold connections have ended within the Window.
func (r *Record) add(c Connection) {
	c.Username, c.CommonName = clonePrefix(c.Username), clonePrefix(c.CommonName)
	if len(r.Recent) == maxRecent {
		r.Recent = slices.Delete(r.Recent, 0, 1)
	}
	r.Recent = append(r.Recent, c)
	r.Count++
	oldest := r.First // This covers the connections that were only counted, before the record existed.
	if len(r.Recent) >= Threshold {
		oldest = r.Recent[len(r.Recent)-Threshold].End
	}
	if r.Count >= Threshold && c.End.Sub(oldest) < Window {
		r.Reported = c.End
	}
}

// clonePrefix copies at most maxName bytes of a name. A substring could keep a large string alive.
func clonePrefix(name string) string { return strings.Clone(name[:min(len(name), maxName)]) }

func truncateID(id string) string { return id[:min(len(id), maxID)] }

func (r *Record) lastEnd() time.Time { return r.Recent[len(r.Recent)-1].End }

// isActive reports whether the client id has reached the [Threshold] within the latest [Window].
func (r *Record) isActive(now time.Time) bool { return now.Sub(r.Reported) < Window }

// isListed reports whether the client id is part of a [Report].
func (r *Record) isListed(now time.Time) bool { return now.Sub(r.Reported) < Retention }

// isReplaceable reports whether another client id may take the record's place: it has had a whole Window to reach the Threshold, and is
// not active.
func (r *Record) isReplaceable(now time.Time) bool {
	return !r.isActive(now) && now.Sub(r.First) >= Window
}

// isExpired reports whether the record is of no further use: it is not listed, and its latest connection is older than a Window.
func (r *Record) isExpired(now time.Time) bool {
	return !r.isListed(now) && now.Sub(r.lastEnd()) >= Window
}

func (r *Record) hasEndByBroker() bool {
	return slices.ContainsFunc(r.Recent, func(c Connection) bool { return c.ByBroker })
}

func (r *Record) clone() Record {
	c := *r
	c.Recent = slices.Clone(r.Recent)
	return c
}
