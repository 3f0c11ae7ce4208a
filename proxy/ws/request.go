package ws

import (
	"cmp"
	"net/netip"
	"strconv"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

const forwardedPort = "X-Forwarded-Port"

// Request is a template of the WebSocket request for an endpoint, kept for connecting the client to another endpoint later. It lacks the
// Sec-WebSocket-Key and the client's address, so many clients have equal templates. It may contain secrets.
//
// mqedge passes this struct to its next process, which may have another version. So fields may only be added.
type Request struct {
	Head, Tail    string // the text before and after the headers that AppendRequest fills in
	Address, Port bool   // whether the client's address and port are sent
}

// Request returns what is needed to repeat [Upgrade.AppendRequest] later.
func (u *Upgrade) Request() Request {
	r := u.middleTemplate()
	r.Head, r.Tail = string(u.appendHead(nil)), string(u.appendTail(nil))
	return r
}

// AppendRequest appends the request for an endpoint: the client's request, with another key and without extensions. X-Forwarded-For and
// X-Forwarded-Port are set to the client's address and port, if known. The values that the client has sent are removed, because EMQX takes
// them for the client's address if there is no PROXY header.
func (u *Upgrade) AppendRequest(dst []byte, key string, client netip.AddrPort) []byte {
	middle := u.middleTemplate()
	dst = u.appendHead(dst)
	dst = middle.AppendRequest(dst, key, client)
	return u.appendTail(dst)
}

// AppendRequest is like [Upgrade.AppendRequest].
func (r Request) AppendRequest(dst []byte, key string, client netip.AddrPort) []byte {
	dst = appendField(append(dst, r.Head...), "Sec-WebSocket-Key", key)
	dst = appendField(dst, "Sec-WebSocket-Protocol", mqttProtocol)
	if client.IsValid() && r.Address {
		dst = appendField(dst, forwarded.For, client.Addr().Unmap().WithZone("").String())
	}
	if client.Port() != 0 && r.Port {
		dst = appendField(dst, forwardedPort, strconv.Itoa(int(client.Port())))
	}
	return append(dst, r.Tail...)
}

// middleTemplate returns a Request without Head and Tail.
func (u *Upgrade) middleTemplate() Request {
	return Request{Address: !u.isOverridden(forwarded.For), Port: !u.isOverridden(forwardedPort)}
}

// isOverridden reports whether the configuration replaces or removes a header. Edits.Replace changes nothing.
func (u *Upgrade) isOverridden(name string) bool { return u.edits.Replace(name) }

func (u *Upgrade) appendHead(dst []byte) []byte {
	dst = append(dst, "GET "+cmp.Or(u.newTarget, u.Target)+" HTTP/1.1\r\n"...)
	dst = appendField(dst, "Host", u.edits.Host(u.Host))
	return append(dst, "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"...)
}

func (u *Upgrade) appendTail(dst []byte) []byte {
	for _, f := range u.fields {
		if !u.isOverridden(f.name) {
			dst = appendField(dst, f.name, f.value)
		}
	}
	for name, value := range u.edits.Added {
		dst = appendField(dst, name, value)
	}
	return append(dst, "\r\n"...)
}
