// Package acme obtains and renews certificates from a CA that speaks ACME (RFC 8555), such as Let's Encrypt. Package edge uses it for the
// listeners that have tls.acme. Start reading at certificate.go.
//
// A [Certificate] is kept in a PEM file with the private key and the chain. Package certs watches that file like any other certificate
// file, so a renewed certificate is in use within a second, and no handshake waits for a CA. Everything here runs in ordinary goroutines,
// except the lookups of [Answers], which never block.
//
// # When a certificate is renewed
//
// A CA can suggest a window for the renewal (RFC 9773). The package picks a time in that window, and uses that time if more than 30 % of
// the certificate's lifetime is then left. Otherwise it renews when a little more than a third of the lifetime is left. Package certs warns
// of an expiry only in the last quarter, so a failed order can be repeated before anybody is alerted.
//
// # Several edges
//
// Several edges (mqedge instances) may serve one host name. Only one of them orders at a time. But the CA may connect to any edge, so every
// edge must be able to answer the CA's challenges. The edges share what they need in either or both of these ways:
//
//   - They have a common state directory. The edge that gets the lock on a file there orders, and the kernel releases the lock if that
//     process dies. The other edges read the answers to the challenges from the directory, and later the certificate.
//   - They are [Peers], which exchange the same data by encrypted gossip.
//
// If neither way works for a moment, two edges may order the same certificate. If both orders succeed, the newer certificate stays in use.
// Both can also fail, because the CA may ask an edge that has only the other order's answer. They are then repeated like any failed order.
//
// CAs limit the rate of orders, so the pause between consecutive orders grows from 10 s to 6 h, whether the orders succeed or not. The
// edges share the count of orders in the same two ways; see [Series].
package acme
