// Package translate changes what an endpoint sees of an MQTT client, so that the client can later move to another node without being
// disconnected. It implements an upstream's live_move section for package proxy, and does no I/O.
//
// EMQX hands a session to another node without harm only if the session outlives its connection, and if its will has a delay.
// [Settings.Prepare] therefore raises the Session Expiry and the Will Delay in the client's CONNECT to a configured minimum, the grace.
// MQTT 3.1 and 3.1.1 lack these properties, so a client of these versions is presented to the endpoint as a client of MQTT 5.
//
// For example, with a grace of 1 s, an MQTT 3.1.1 client with a clean session and a will reaches EMQX as an MQTT 5 client whose Session
// Expiry and Will Delay are both 1 s. The client itself keeps speaking MQTT 3.1.1.
//
// After the CONNECT, the connection's [Translator] rewrites the packets:
//
//   - An MQTT 5 client can lower its session expiry in DISCONNECT. The Translator keeps the expiry at the grace where EMQX would otherwise
//     lose the will or messages of shared subscriptions (disconnect.go).
//   - The packets of an MQTT 3 client get the empty list of properties that MQTT 5 requires (up.go).
//   - The endpoint's packets to an MQTT 3 client lose their properties and their MQTT 5 reason codes (down.go).
//
// Payloads are streamed, so a large message needs no large buffer. The Translator holds only the header of a packet until that header is
// complete, which is at most [MaxHeld] bytes in each direction.
package translate
