// Package device is a TLS 1.3 client for the benchmark that needs almost no CPU time, so that one core can simulate enough devices to keep
// a proxy busy with handshakes.
//
// The server does all of its usual work. The client does no public-key cryptography: its key share is the base point of X25519, which makes
// the shared secret equal to the server's share, and it verifies no signature. So its connections are neither secret nor authenticated.
package device
