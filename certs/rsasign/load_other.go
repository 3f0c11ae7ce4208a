//go:build !libcrypto || !linux

package rsasign

// load reports that Go computes all RSA signatures, because this build cannot load libcrypto.
func load() *library { return &library{status: Status{Signer: "Go"}} }
