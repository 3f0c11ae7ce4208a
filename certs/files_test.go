package certs

import (
	"os"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestKeyPairLoadsDuringAnAtomicRenewal(t *testing.T) {
	issuer, f := testcert.NewCA(t), newFolder(t)
	versions := []string{"a", "b"}
	for _, version := range versions {
		pair := issue(t, issuer, ca.Leaf{})
		must.Succeed(t, os.Mkdir(f.file(version), 0o700))
		f.putPair(version+"/tls", pair)
		f.put(version+"/both.pem", slices.Concat(pair.CertPEM, pair.KeyPEM))
	}
	swap := func(n int) {
		if err := os.Symlink(versions[n%2], f.file("next")); err != nil {
			t.Error(err)
		}
		if err := os.Rename(f.file("next"), f.file("live")); err != nil {
			t.Error(err)
		}
	}
	swap(0)
	for _, c := range []struct {
		cert, key    string
		swapsPerLoad int
	}{{"live/both.pem", "live/both.pem", 10}, {"live/tls.pem", "live/tls.key", 1}} {
		for i := range 100 {
			swapped := make(chan struct{})
			go func() {
				defer close(swapped)
				for j := range c.swapsPerLoad {
					swap(i + j)
				}
			}()
			var err error
			for done := false; !done && err == nil; {
				_, err = KeyPair{CertFile: f.file(c.cert), KeyFile: f.file(c.key)}.Load()
				select {
				case <-swapped:
					done = true
				default:
				}
			}
			<-swapped
			must.Succeed(t, err)
		}
	}
}
