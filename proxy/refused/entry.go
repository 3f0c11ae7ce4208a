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

// Entry is a client that was not served, with all of its attempts that ended for the same reason. The details are those of the latest.
type Entry struct {
	Time       time.Time  `json:"time"`       // of the latest attempt
	First      time.Time  `json:"first_time"` // of the first one
	Count      uint64     `json:"count"`      // attempts
	Listener   string     `json:"listener"`
	Protocol   string     `json:"protocol"` // as far as it is known; "" with auto
	Address    netip.Addr `json:"address"`
	ClientID   string     `json:"client_id"`                  // MQTT; any bytes
	IDBytes    []byte     `json:"client_id_base64,omitempty"` // if ClientID is not UTF-8, which JSON cannot have
	Username   string     `json:"username"`                   // MQTT
	CommonName string     `json:"common_name"`                // of the client's certificate, also of one that was not accepted
	ServerName string     `json:"server_name"`                // that the client asked for
	TLSVersion string     `json:"tls_version"`                // such as 1.2; the newest that it offers if none was agreed on; "" without TLS
	Reason     string     `json:"reason"`                     // as in the access log
	Error      string     `json:"error"`                      // the reason in plain words
	Remedy     string     `json:"remedy"`                     // what helps; "" if that is not known

	// Older versions do not report these. Each is empty if the client did not get that far.
	MQTTVersion  string `json:"mqtt_version"`
	TLSCipher    string `json:"tls_cipher"`
	Upstream     string `json:"upstream"` // It is not known for HTTP requests and gRPC calls.
	Endpoint     string `json:"endpoint"` // The last one that was tried.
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

// Traits returns what filters compare of the client.
func (e *Entry) Traits() *group.Client {
	return &group.Client{
		ClientID: e.ID(), Username: e.Username, MQTTVersion: e.MQTTVersion, Unidentified: e.ID() == "" && e.Username == "",
		Address: e.Address, Identity: e.CommonName, TLSVersion: cmp.Or(e.TLSVersion, group.NoTLS), TLSCipher: e.TLSCipher,
		Listener: e.Listener, Protocol: e.Protocol, Upstream: e.Upstream, Endpoint: e.Endpoint, EndpointName: e.EndpointName, Node: e.Node,
		Reason: e.Reason, Attempts: e.Count,
	}
}

// Bounds in bytes for what clients choose, so that they cannot use up the memory.
const (
	maxName = 256
	maxText = 1024
)

// bound shortens the texts, and copies them, because they may be a small part of a large string.
func (e *Entry) bound() {
	id := e.ID()
	e.ClientID, e.IDBytes = strings.Clone(cut(id)), nil
	if !utf8.ValidString(e.ClientID) {
		e.IDBytes = []byte(e.ClientID)
	}
	e.CommonName = strings.Clone(cut(e.CommonName))
	e.setDetails(e)
}

// setDetails sets what may differ between the attempts of a client. Texts are only copied if they are new, or belong to e itself.
func (e *Entry) setDetails(latest *Entry) {
	set := func(field *string, text string) {
		if e == latest || *field != text {
			*field = strings.Clone(text)
		}
	}
	e.Time, e.TLSVersion, e.Protocol = latest.Time, latest.TLSVersion, latest.Protocol
	e.MQTTVersion, e.TLSCipher = latest.MQTTVersion, latest.TLSCipher
	e.Upstream, e.Endpoint, e.EndpointName, e.Node = latest.Upstream, latest.Endpoint, latest.EndpointName, latest.Node
	set(&e.Username, cut(latest.Username))
	set(&e.ServerName, cut(latest.ServerName))
	set(&e.Error, safetext.Shorten(latest.Error, maxText)) // A long path must not push out the reason after it.
}

// cut returns the beginning of a name.
func cut(name string) string { return name[:min(len(name), maxName)] }

// Filter selects entries. Zero fields match all.
type Filter struct {
	group.Filter
	Reason string
	Since  time.Time
}

// bound shortens the names as those of entries are.
func (f *Filter) bound() {
	f.ClientID, f.ClientIDPrefix, f.Username, f.Identity = cut(f.ClientID), cut(f.ClientIDPrefix), cut(f.Username), cut(f.Identity)
}

func (f *Filter) matches(e *Entry) bool {
	return (f.Reason == "" || f.Reason == e.Reason) && !e.Time.Before(f.Since) && f.Matches(e.Traits())
}
