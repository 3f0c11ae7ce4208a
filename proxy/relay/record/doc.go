// Package record is a TLS record layer: it encrypts and decrypts the data of one connection after the handshake, with AES-GCM or
// ChaCha20-Poly1305. Package relay uses it in place of crypto/tls, because it needs less memory for an idle connection, and because its
// state can be passed to the next process in an upgrade.
//
// A connection uses the package in this order:
//
//  1. [New] takes the traffic secrets of a TLS 1.3 handshake, or [New12] takes the master secret of a TLS 1.2 handshake.
//  2. [State.SkipWritten] accounts for the records that crypto/tls has already written with these secrets.
//  3. [State.Open] turns received bytes into payload, and [State.Seal] turns payload into records. Between them, they handle key updates,
//     requests for renegotiation, alerts, and the limits on how much a cipher may encrypt with one key.
//
// [State.Save] and [Restore] let a connection continue in a different process.
//
// A server may hold a million idle connections, so a [State] is small, and is smaller still after [State.DropKeys]. Whatever is needed only
// while records are processed is in a [Work], which many connections share.
//
// The package works on bytes and does no I/O. It knows nothing of sockets, handshakes or session tickets. Section numbers in the code refer
// to RFC 8446 (TLS 1.3), and tls12.go has what differs in TLS 1.2.
package record
