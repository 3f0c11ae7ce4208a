package grpcrelay

import (
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// Gate makes the access decision for each gRPC call of one client connection, before the [Handler] gets the call.
type Gate interface {
	// Admit is called for each call, in the event loop that drives the [Group]. It must not call the group.
	Admit(h *Header) Admission
	// HeaderTooLarge is called instead of Admit, under the same rules, for a call that was refused for the size of its header.
	// authority and path are empty if they are not known.
	HeaderTooLarge(authority, path string)
}

// Admission is the decision of a gate. Its zero value admits a call.
type Admission struct {
	// Code, unless it is OK, refuses the call with that status and Text.
	Code codes.Code
	Text string
	// ForwardedFor is the x-forwarded-for value for the gRPC server. It is set if the call came through a trusted load balancer. If it is
	// "", all of the request's proxy fields (x-forwarded-*, x-real-*, forwarded) are removed.
	ForwardedFor string
	// Edits change the metadata, after ForwardedFor was applied. Path, unless it is "", replaces the path.
	Edits forwarded.Edits
	Path  string
	// Destination is set if the call is routed to another upstream than its connection's. The handler reads it with [Call.Destination].
	// The request of such a call is always streamed, never buffered.
	Destination any
	// Source is the address of the client, for the handler; see [Call.Source].
	Source netip.Addr
	// Release is called at the end of the call; it may be nil.
	Release func()
}

// SetGate sets the gate for all later calls. Without a gate, all calls are admitted unchanged.
func (cl *Client) SetGate(g Gate) { cl.gate = g }

// Destination returns Admission.Destination, or nil.
func (c *Call) Destination() any { return c.destination }

// Source returns Admission.Source. It is zero without a gate.
func (c *Call) Source() netip.Addr { return c.source }

// admit asks the gate, and applies its changes to the header. It returns false if the gate has refused the call.
func (c *Call) admit() bool {
	if c.client.gate == nil {
		return true
	}
	a := c.client.gate.Admit(c.header)
	c.destination, c.source, c.release = a.Destination, a.Source, a.Release
	if a.Code != codes.OK {
		c.respondWithStatus(status{a.Code, a.Text})
		return false
	}
	if c.header.hasProxyFields || a.ForwardedFor != "" {
		c.header = c.header.withForwardedFor(a.ForwardedFor)
	}
	if len(a.Edits) > 0 || a.Path != "" {
		c.header = c.header.edited(a.Edits, a.Path)
	}
	return true
}

func (cl *Client) reportTooLarge(authority, path string) {
	if cl.gate != nil {
		cl.gate.HeaderTooLarge(authority, path)
	}
}

// Repeats reports whether the pointer h is a good key for caching a gate's decision: h is small, and later calls will probably share it.
func (h *Header) Repeats() bool {
	const small = 1 << 10
	return h.shared && h.size <= small
}

// Authority returns the host of a request, with its port.
func (h *Header) Authority() string { return h.authority }

// Forwarded returns the request's x-forwarded-for and forwarded fields.
func (h *Header) Forwarded() (f forwarded.Fields) {
	for _, field := range h.fields {
		f.Add(field.Name, field.Value)
	}
	return f
}

// withForwardedFor returns a copy of h with the proxy fields that Admission.ForwardedFor describes. chain begins with the client's address.
func (h *Header) withForwardedFor(chain string) *Header {
	out := *h
	out.shared = false
	trusted := chain != ""
	out.fields = slices.DeleteFunc(slices.Clone(h.fields), func(f hpack.HeaderField) bool {
		return !forwarded.Passes(f.Name, trusted)
	})
	if !trusted {
		return &out
	}
	for i, f := range out.fields {
		if strings.EqualFold(f.Name, forwarded.RealIP) {
			out.fields[i].Value, _, _ = strings.Cut(chain, ",")
		}
	}
	out.fields = append(out.fields, hpack.HeaderField{Name: "x-forwarded-for", Value: chain})
	return &out
}

// With returns a copy of h with these fields set, or h itself if it has them already. The names must be lower case.
func (h *Header) With(fields forwarded.Edits) *Header {
	for _, f := range fields {
		if h.Value(f.Name) != f.Value {
			return h.edited(fields, "")
		}
	}
	return h
}

// edited returns a changed copy. An empty path keeps h's.
func (h *Header) edited(edits forwarded.Edits, path string) *Header {
	out := *h
	out.shared = false
	if path != "" {
		out.path, out.buffering = path, bufferingUnknown // The cached choice was for the old path.
	}
	isReplaced := func(f hpack.HeaderField) bool { return edits.Replace(f.Name) }
	out.fields = slices.DeleteFunc(slices.Clone(h.fields), isReplaced)
	for name, value := range edits.Added { // an iterator
		out.fields = append(out.fields, hpack.HeaderField{Name: strings.ToLower(name), Value: value})
	}
	return &out
}
