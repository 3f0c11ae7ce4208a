package acme

import (
	"crypto/x509"
	"encoding/binary"
	"hash/fnv"
	"time"
)

// window is when a CA wants a certificate to be renewed (RFC 9773). The zero value means that it does not say.
type window struct{ start, end time.Time }

// A certificate is renewed while at least minPercentLeft of its lifetime is left. Package certs warns when at most 25 % are left, so a
// failed order can be repeated before anybody is alerted. The windows of Let's Encrypt end when about 32 % are left, or 49 % of a six-day
// certificate, so this limit does not change them.
const minPercentLeft = 30

// renewal returns when to renew a certificate: within the CA's window, or else when a little more than a third of its life is left.
//
// A window is only a suggestion. Some CAs suggest the last days of the certificate, or even a time after its expiry, and then the window is
// ignored.
func renewal(leaf *x509.Certificate, w window) time.Time {
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	latest := leaf.NotAfter.Add(-life / 100 * minPercentLeft)
	suggested := w.start.Add(offsetWithin(leaf, w.end.Sub(w.start)))
	if w.end.After(w.start) && suggested.Before(latest) {
		return suggested
	}
	return leaf.NotAfter.Add(-life/3 - offsetWithin(leaf, life/20))
}

// offsetWithin returns a pseudo-random duration below period, so that a CA's certificates are not all renewed at once. It is derived from
// the serial number, so that it does not change when the process restarts.
func offsetWithin(leaf *x509.Certificate, period time.Duration) time.Duration {
	hash := fnv.New64a()
	hash.Write(leaf.SerialNumber.Bytes())
	fraction := float64(binary.BigEndian.Uint16(hash.Sum(nil)[6:])) / (1 << 16)
	return time.Duration(fraction * float64(period))
}

// retryDelays stay within the limit of Let's Encrypt, which allows five failed attempts an hour for each name.
var retryDelays = [...]time.Duration{10 * time.Second, time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour, 3 * time.Hour, 6 * time.Hour}

// retryDelay returns how long to wait after a number of failures.
func retryDelay(failures int) time.Duration {
	return retryDelays[min(max(failures, 1), len(retryDelays))-1]
}
