// Package acme obtains certificates from a CA that speaks ACME (RFC 8555), and renews them.
//
// A [Certificate] is a PEM file with the private key and the chain. Package certs watches it like any other file, so a renewed certificate is
// in use within a second, and no handshake waits for a CA. Everything here runs in ordinary goroutines, except the lookups of
// [Answers], which never block.
//
// # Several edges
//
// One edge orders at a time, and all can answer its challenges. They share what is needed in one of two ways, or both:
//
//   - A common state directory. A lock on a file, which the kernel releases if the process dies, selects the one that orders. The others
//     read its answers, and then the certificate.
//   - [Peers], which are the other edges by encrypted gossip.
//
// If neither works for a moment, two edges may order the same certificate. Both are valid, and the newer one stays in use.
//
// Pauses between orders grow, whether the orders succeed or not. Edges share the count in the same two ways: see [Series].
package acme
