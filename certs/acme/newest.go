package acme

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// replaceFile is the file in the state directory that an operator touches to replace the keys. Only its modification time counts, so the
// request lasts through restarts, and ends when a newer certificate exists.
const replaceFile = "replace"

// Data returns the certificate with its private key, as it is to be given to other edges, and when it was ordered. The data is nil if there
// is no certificate, if it has expired, or if it is to be replaced.
func (c *Certificate) Data() (data []byte, ordered time.Time) {
	b := c.bundle()
	if b == nil || time.Now().After(b.leaf.NotAfter) || b.ordered.Before(c.replaceBefore()) {
		return nil, time.Time{}
	}
	return b.data, b.ordered
}

// Wants reports whether a certificate that was ordered at the given time would replace the own one.
func (c *Certificate) Wants(ordered time.Time) bool {
	own := c.bundle()
	return (own == nil || ordered.After(own.ordered)) && !ordered.Before(c.replaceBefore())
}

// Accept uses a certificate of another edge if it is newer than the own one. It may well expire earlier.
func (c *Certificate) Accept(data []byte) error {
	b, err := parseBundle(data)
	if err != nil {
		return err
	}
	if err := c.load(); err != nil { // An edge with the same state directory may just have written a newer one.
		return fmt.Errorf("cannot compare it with this edge's certificate: %w", err)
	}
	if !c.Wants(b.ordered) {
		return nil
	}
	if err := os.MkdirAll(c.options.StateDir, 0o700); err != nil {
		return unwritable(c.options.StateDir, err)
	}
	if err := c.take(b); err != nil {
		return err
	}
	c.log.Info("certificate received from another edge", "names", c.options.Names, "expires", b.leaf.NotAfter)
	c.wake()
	return nil
}

// replaceBefore returns the time before which certificates are unwanted, or zero. An operator has then touched replaceFile, or has deleted the
// certificate's file. A time in the future does not count yet, because no order could satisfy it.
func (c *Certificate) replaceBefore() time.Time {
	c.mu.Lock()
	before := c.deleted
	c.mu.Unlock()
	info, err := os.Stat(filepath.Join(c.options.StateDir, replaceFile))
	if err == nil && info.ModTime().After(before) && !info.ModTime().After(time.Now()) {
		return info.ModTime()
	}
	return before
}

// orderTime returns the time to write into a new certificate's file. It is later than that of the certificate which it replaces, even if
// the clock of the edge that ordered that one was ahead. before may be nil.
func (c *Certificate) orderTime(before *bundle) time.Time {
	at := time.Now()
	if before != nil && !at.After(before.ordered) {
		at = before.ordered.Add(time.Nanosecond)
	}
	if unwanted := c.replaceBefore(); at.Before(unwanted) {
		return unwanted
	}
	return at
}
