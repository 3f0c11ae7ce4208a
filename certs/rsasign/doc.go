// Package rsasign lets OpenSSL's libcrypto compute RSA signatures, which it does much faster than crypto/rsa. Parsing, verification,
// decryption and the rest of TLS stay in Go.
//
// Only a Linux build with the tag libcrypto can load the library. That build needs no C compiler, but it links glibc dynamically. Go signs
// in every other build, in FIPS mode, and whenever the library is missing or fails.
//
// # Event loops
//
// Handshakes sign inside the coroutines of an event loop. That is safe: a call to libcrypto runs on the system stack of the current thread,
// never calls back into Go, and does not lock the goroutine to its thread, which iter.Pull would forbid. The binding reads OpenSSL's
// thread-local error queue within the same call, so a coroutine may continue on another thread afterwards.
package rsasign
