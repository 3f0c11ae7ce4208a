//go:build !libcrypto || !linux

package rsasign

func load() *library { return &library{status: Status{Signer: "Go"}} }
