package refused

import (
	"cmp"
	"net/netip"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/mqedge/mqedge/internal/safetext"
	"github.com/mqedge/mqedge/proxy/group"
)

// Entry is a refused client in the [History], with all of its attempts that ended for the same reason. The details describe the latest
// attempt.
type Entry struct {
	Time       time.Time  `json:"time"`       // The latest attempt.
	First      time.Time  `json:"first_time"` // The first attempt.
	Count      uint64     `json:"count"`      // The number of attempts.
	Listener   string     `json:"listener"`
	Protocol   string     `json:"protocol"` // "" if a listener with protocol auto had not detected it.
	Address    netip.Addr `json:"address"`
	ClientID   string     `json:"client_id"`                  // From CONNECT. It may contain any bytes.
	IDBytes    []byte     `json:"client_id_base64,omitempty"` // Set if ClientID is not UTF-8, which a JSON string cannot hold.
	Username   string     `json:"username"`                   // From CONNECT.
	CommonName string     `json:"common_name"`                // From the client's certificate, even if that was rejected.
	ServerName string     `json:"server_name"`                // The client's SNI.
	TLSVersion string     `json:"tls_version"`                // Such as 1.2: the agreed or else the newest offered version; "" without TLS.
	Reason     string     `json:"reason"`                     // As in the access log.
	Error      string     `json:"error"`                      // The reason in plain words.
	Remedy     string     `json:"remedy"`                     // "" if no remedy is known.

	// Each of these fields is empty if the client did not get that far.
	MQTTVersion  string `json:"mqtt_version"`
	TLSCipher    string `json:"tls_cipher"`
	Upstream     string `json:"upstream"` // It is not known for HTTP requests and gRPC calls.
	Endpoint     string `json:"endpoint"` // The last endpoint that was tried.
	EndpointName string `json:"endpoint_name,omitempty"`
	Node         string `json:"endpoint_node,omitempty"`
}

// ID returns the client id as the client sent it.
func (e *Entry) ID() string {
	if e.IDBytes != nil {
		return string(e.IDBytes)
	}
	return e.ClientID
}

// Traits returns the client's attributes in the form that a [group.Filter] matches.
func (e *Entry) Traits() *group.Client {
	return &group.Client{
		ClientID: e.ID(), Username: e.Username, MQTTVersion: e.MQTTVersion, Unidentified: e.ID() == "" && e.Username == "",
		Address: e.Address, Identity: e.CommonName, TLSVersion: cmp.Or(e.TLSVersion, group.NoTLS), TLSCipher: e.TLSCipher,
		Listener: e.Listener, Protocol: e.Protocol, Upstream: e.Upstream, Endpoint: e.Endpoint, EndpointName: e.EndpointName, Node: e.Node,
		Reason: e.Reason, Attempts: e.Count,
	}
}

// Maximum lengths in bytes of the texts that clients control, so that clients cannot use up the memory.
const (
	maxName = 256
	maxText = 1024
)

// truncate limits the lengths of the texts. It also clones them, because a substring would keep a large string in memory.
func (e *Entry) truncate() {
	id := e.ID()
	e.ClientID, e.IDBytes = strings.Clone(cutName(id)), nil
	if !utf8.ValidString(e.ClientID) {
		e.IDBytes = []byte(e.ClientID)
	}
	e.CommonName = strings.Clone(cutName(e.CommonName))
	e.setDetails(e)
}

// setDetails updates e with the details of the client's latest attempt. It truncates and clones the texts that clients control.
func (e *Entry) setDetails(latest *Entry) {
	set := func(field *string, text string) {
		if e == latest || *field != text { // An unchanged text is a clone already, unless [Entry.truncate] passes a new entry.
			*field = strings.Clone(text)
		}
	}
	e.Time, e.TLSVersion, e.Protocol = latest.Time, latest.TLSVersion, latest.Protocol
	e.MQTTVersion, e.TLSCipher = latest.MQTTVersion, latest.TLSCipher
	e.Upstream, e.Endpoint, e.EndpointName, e.Node = latest.Upstream, latest.Endpoint, latest.EndpointName, latest.Node
	set(&e.Username, cutName(latest.Username))
	set(&e.ServerName, cutName(latest.ServerName))
	set(&e.Error, safetext.Shorten(latest.Error, maxText)) // Cuts the middle, because the reason may follow a long request path.
}

func cutName(name string) string { return name[:min(len(name), maxName)] }

// Filter selects entries. Zero fields match all.
type Filter struct {
	group.Filter
	Reason string
	Since  time.Time
}

// truncate cuts the filter's names to the same length as the names in entries, so that long names still match.
func (f *Filter) truncate() {
	f.ClientID, f.ClientIDPrefix, f.Username, f.Identity = cutName(f.ClientID), cutName(f.ClientIDPrefix), cutName(f.Username), cutName(f.Identity)
}

func (f *Filter) matches(e *Entry) bool {
	return (f.Reason == "" || f.Reason == e.Reason) && !e.Time.Before(f.Since) && f.Matches(e.Traits())
}
