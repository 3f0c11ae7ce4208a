// Package takeover moves a connected MQTT client from one node of a cluster to another, without the client noticing. It is a state
// machine without I/O, and knows nothing of TLS, WebSocket frames, pools or clocks.
//
// [Classify] decides from a CONNECT whether its client can move. A [Session] keeps that CONNECT and follows the connection while it
// is relayed. A [Move] then takes these steps:
//
//  1. It holds back the client's packets, from the next packet boundary on.
//  2. It sends PINGREQ to the old node. The response shows that the node has processed everything that the client sent.
//  3. Its caller logs in at other nodes with clean start off, until one takes the session over. That may take long, so the Move answers
//     the client's PINGREQs, and keeps the old connection alive.
//  4. It requires compatible limits, and passes on what the old node sends until that connection ends.
//  5. It sends PINGREQ to the new node. Before the response, the node repeats everything unacknowledged. The Move drops what the
//     client already has, and passes on the rest.
//  6. It releases the client's packets to the new node.
//
// Packet identifiers are part of the session, so the new node can use acknowledgements of messages that the old node sent, however
// late they come. Nothing has to be translated after a move.
//
// # Wills
//
// A takeover publishes a will that has no delay. If the session ends with the connection, and that is not WebSocket, [Prepare] adds a
// delay, which a real loss of the client does not wait for. Other clients with such a will do not move. Sending DISCONNECT to the old
// node first would clear the will, but nobody could publish it if the nodes then refused the CONNECT, for example because a token has
// expired.
//
// # Unknown outcomes
//
// If a node has received the CONNECT and does not respond, another node can still take the session over. If none does, the client's
// connection ends. It cannot go on with the old node: EMQX stops delivering messages when a takeover begins, and does not resume if the new
// node dies before the takeover is complete.
package takeover
