// Package rsasign lets OpenSSL's libcrypto compute RSA signatures, because libcrypto is much faster at that than crypto/rsa. Package certs
// uses it for RSA private keys, since the signature is the most expensive part of a full TLS handshake with such a key. Parsing,
// verification, decryption and the rest of TLS stay in Go.
//
// Only a Linux build with the tag libcrypto can load the library. That build needs no C compiler, but it links glibc dynamically. Go
// computes the signatures in every other build, in FIPS mode, and whenever the library is missing or fails.
//
// # Event loops
//
// Handshakes sign inside the coroutines of an event loop, which are made with iter.Pull. Calling libcrypto there is safe. The call runs on
// the system stack of the current thread, and never calls back into Go. It also does not lock the goroutine to its thread, which iter.Pull
// would forbid. OpenSSL keeps its errors in a thread-local queue, and the binding reads that queue within the same call. So a coroutine may
// continue on a different thread afterwards.
package rsasign
