package grpcrelay

import (
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// Gate decides about the calls of one client connection before the handler gets them.
type Gate interface {
	// Admit is called for each call, as an event of the group. It must not call the group.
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
	// ForwardedFor is what the provider gets as x-forwarded-for if a trusted load balancer has sent the call. If it is "", the
	// provider gets none of the fields in which proxies describe clients.
	ForwardedFor string
	// Edits change the metadata after that, and Path, unless it is "", replaces the path.
	Edits forwarded.Edits
	Path  string
	// Destination is for the handler, if the call is for another upstream; see [Call.Destination]. Such a call is not buffered.
	Destination any
	// Source is the address of the client, for the handler; see [Call.Source].
	Source netip.Addr
	// Release is called at the end of the call; it may be nil.
	Release func()
}

// SetGate sets the gate for all later calls. Without one, calls pass as they come.
func (cl *Client) SetGate(g Gate) { cl.gate = g }

// Destination returns that of the call's [Admission], or nil.
func (c *Call) Destination() any { return c.destination }

// Source returns that of the call's [Admission]. It is zero without a gate.
func (c *Call) Source() netip.Addr { return c.source }

// admit asks the gate. It returns false if the call has ended.
func (c *Call) admit() bool {
	if c.client.gate == nil {
		return true
	}
	a := c.client.gate.Admit(c.header)
	c.destination, c.source, c.release = a.Destination, a.Source, a.Release
	if a.Code != codes.OK {
		c.end(status{a.Code, a.Text}, nil)
		return false
	}
	if c.header.forwarded || a.ForwardedFor != "" {
		c.header = c.header.forwardedFor(a.ForwardedFor)
	}
	if len(a.Edits) > 0 || a.Path != "" {
		c.header = c.header.edited(a.Edits, a.Path)
	}
	return true
}

// reportTooLarge tells the gate of a header that is too large.
func (cl *Client) reportTooLarge(authority, path string) {
	if cl.gate != nil {
		cl.gate.HeaderTooLarge(authority, path)
	}
}

// Repeats reports whether the header is small, and later calls with the same fields will probably have the same *Header. A gate can then
// remember its decision by the pointer.
func (h *Header) Repeats() bool {
	const small = 1 << 10
	return h.shared && h.size <= small
}

// Authority returns the host of a request, with its port.
func (h *Header) Authority() string { return h.authority }

// Forwarded returns the fields of a request that name its client.
func (h *Header) Forwarded() (f forwarded.Fields) {
	for _, field := range h.fields {
		f.Add(field.Name, field.Value)
	}
	return f
}

// forwardedFor returns a copy with the fields that the provider may get; see Admission.ForwardedFor.
func (h *Header) forwardedFor(chain string) *Header {
	out := *h
	out.shared = false
	out.fields = slices.DeleteFunc(slices.Clone(h.fields), func(f hpack.HeaderField) bool {
		return !forwarded.Passes(f.Name, chain != "")
	})
	if chain == "" {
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

// With returns a header that has these fields, which is h itself if it has them already. The names must be lower case.
func (h *Header) With(fields forwarded.Edits) *Header {
	for _, f := range fields {
		if h.Value(f.Name) != f.Value {
			return h.edited(fields, "")
		}
	}
	return h
}

// edited returns a copy with the changes of an [Admission].
func (h *Header) edited(edits forwarded.Edits, path string) *Header {
	out := *h
	out.shared = false
	if path != "" {
		out.path, out.buffered = path, bufferingUnknown
	}
	out.fields = slices.DeleteFunc(slices.Clone(h.fields), func(f hpack.HeaderField) bool { return edits.Replace(f.Name) })
	for name, value := range edits.Added {
		out.fields = append(out.fields, hpack.HeaderField{Name: strings.ToLower(name), Value: value})
	}
	return &out
}
