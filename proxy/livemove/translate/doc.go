// Package translate changes what an endpoint sees of a client, so that the client can move live. It does no I/O.
//
// EMQX hands a session over without harm only if the session outlives its connection and its will has a delay. [Settings.Prepare] puts both into
// CONNECT. MQTT 3.1 and 3.1.1 cannot express them, so their clients are presented as clients of MQTT 5. The [Translator] of a connection then
// rewrites its packets:
//
//   - For any client, DISCONNECT is kept from ending the grace early (disconnect.go).
//   - The packets of an older client get empty properties (up.go). The endpoint's packets lose theirs, and their reason codes (down.go).
//
// Payloads are streamed. Only the header of a packet is held until it is complete, which is at most [MaxHeld] bytes in each direction.
package translate
