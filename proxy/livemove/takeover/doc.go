// Package takeover has the MQTT rules for moving a connected client from one node of a cluster to another node, without the client
// noticing. It relies on MQTT's session takeover: when a second connection logs in with the same client id, the broker gives the session
// to the second connection, and closes the first connection.
//
// The package is a state machine without I/O, and knows nothing of TLS, WebSocket frames, pools or clocks. Package livemove connects the
// state machine to real sockets.
//
// [Classify] decides from a CONNECT packet whether its client can move. A [Session] keeps that CONNECT packet, and follows the connection
// while it is relayed. A [Move] then takes these steps:
//
//  1. The Move holds back the client's packets, from the next packet boundary on.
//  2. The Move sends PINGREQ to the old node. The response shows that the old node has processed everything that the client sent.
//  3. The caller logs in at other nodes with clean start off, until a node takes the session over. A login may take long, so the Move
//     answers the client's PINGREQs meanwhile, and keeps the old connection alive.
//  4. The Move checks that the new node's limits, such as its maximum packet size, are no stricter than the limits that the client was
//     told in its CONNACK. The Move passes on what the old node still sends, until the old connection ends.
//  5. The Move sends PINGREQ to the new node. Before the new node responds, it repeats every message that is not yet acknowledged. The
//     Move drops the messages that the client already has, and passes on the rest.
//  6. The Move releases the client's packets to the new node.
//
// Nothing has to be translated after a move, because packet identifiers are part of the session. For example, if the old node sent a
// message with the identifier 7, the new node understands the client's PUBACK for 7, however late that PUBACK comes.
//
// # Wills
//
// In a takeover, EMQX publishes the will of the old connection, unless that will has a delay. [Prepare] therefore adds a delay to the will
// of an MQTT 5 client whose session ends with its connection. If that client is really lost, its will is not late, because the end of the
// session publishes the will at once. The delay is not added over WebSocket, where EMQX would drop the delayed will. All other clients
// whose will has no delay cannot move, unless package translate has changed their CONNECT packets.
//
// It may seem simpler to send DISCONNECT to the old node first, which clears the will. But if all nodes then refused the CONNECT, for
// example because the client's token has expired, the client would be offline and nobody could publish its will.
//
// # Unknown outcomes
//
// If a node has received the CONNECT and does not respond, it may or may not have begun the takeover. A further node can still take the
// session over. If no node does, the client's connection ends. The client cannot stay with the old node, because EMQX stops delivering
// messages when a takeover begins, and does not resume if the new node dies before the takeover is complete.
package takeover
