package acme

import (
	"crypto/x509"
	"encoding/binary"
	"hash/fnv"
	"time"
)

// window is when a CA wants a certificate to be renewed (RFC 9773). The zero value means that it does not say.
type window struct{ start, end time.Time }

// renewal returns when to renew a certificate: within the window, or else when a third of its life is left. The fraction spreads the
// certificates of a CA. It depends on the serial number, so that it does not change when the process restarts.
func renewal(leaf *x509.Certificate, w window) time.Time {
	hash := fnv.New64a()
	hash.Write(leaf.SerialNumber.Bytes())
	fraction := float64(binary.BigEndian.Uint16(hash.Sum(nil)[6:])) / (1 << 16)
	if w.end.After(w.start) {
		return w.start.Add(time.Duration(fraction * float64(w.end.Sub(w.start))))
	}
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	return leaf.NotAfter.Add(-life/3 - time.Duration(fraction*float64(life)/20))
}

// retryDelays stay within the limit of Let's Encrypt, which allows five failed attempts an hour for each name.
var retryDelays = [...]time.Duration{10 * time.Second, time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour, 3 * time.Hour, 6 * time.Hour}

// retryAfter returns how long to wait after a number of failures.
func retryAfter(failures int) time.Duration {
	return retryDelays[min(max(failures, 1), len(retryDelays))-1]
}
