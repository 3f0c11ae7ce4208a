// Package ws reads and writes as much of the WebSocket protocol (RFC 6455) as mqedge needs for MQTT over WebSocket. A client sends CONNECT
// only after its WebSocket is accepted, and mqedge needs CONNECT to pick an endpoint. So mqedge cannot simply forward the client's request.
// It is the server of one WebSocket connection, and the client of a second connection to the endpoint.
//
// A connection is set up in this order:
//
//  1. [ReadRequest] reads the client's request, and [Upgrade.AppendAccept] makes the response.
//  2. [ReadConnect] reads the client's frames until CONNECT is complete. The caller then picks an endpoint.
//  3. [Upgrade.AppendRequest] makes the request for the endpoint, and [ReadAccepted] reads the endpoint's response.
//  4. The caller sends the client's frames to the endpoint unchanged, and [ReadConnack] reads the CONNACK.
//
// From then on, both connections carry the same frames, so all bytes are forwarded unchanged. A [Follower] keeps track of where mqedge may
// insert a frame of its own, such as a close frame.
//
// A listener may instead terminate the WebSocket. The endpoint then gets plain MQTT, without a request and without frames. After
// ReadConnect, all bytes of both directions pass through a [Terminator].
//
// Extensions such as compression are never accepted, so that a frame means the same on both connections. The client gets the first MQTT
// subprotocol that it offers, if it offers any. Endpoints are offered mqtt, which every broker must support (MQTT 5.0 section 6). A frame
// that breaks the rules of WebSocket or MQTT ends the connection before an endpoint gets that frame.
//
// All reads are limited in size but not in time, so the caller must set a deadline. The package opens no sockets and reads no
// configuration.
package ws
