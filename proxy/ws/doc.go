// Package ws reads and writes the WebSocket messages that an edge needs (RFC 6455), so that it knows the CONNECT
// packet of an MQTT client before it picks an endpoint.
//
// The edge is the server of one WebSocket connection and the client of another. In order: [ReadRequest] reads the
// client's request, [Upgrade.AppendAccept] answers it, and [ReadConnect] reads frames until CONNECT is complete. When
// an endpoint is picked, [Upgrade.AppendRequest] makes the request for it, [ReadAccepted] reads its answer, the
// client's frames are sent to it unchanged, and [ReadConnack] reads its reply. From then on both connections carry
// the same frames, so all bytes are forwarded unchanged. A [Follower] knows where another frame may be inserted.
//
// A listener may instead terminate the WebSocket. The endpoint then gets no request and no frames, but plain MQTT: after
// [ReadConnect], all bytes of both directions pass through a [Terminator].
//
// Extensions are never accepted, so frames mean the same to both ends. The client gets the first MQTT sub-protocol
// that it offers, if any. Endpoints are offered mqtt, which every broker must support (MQTT 5.0 section 6). Frames
// that break the rules, or that MQTT forbids, end the connection before an endpoint gets them.
//
// All reads are limited in size, but not in time: set a deadline. The package knows nothing of sockets, endpoints or
// configuration.
package ws
