package acme

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"
)

// accountLine begins the first line of a certificate's file, which names the account that ordered it. Only that account may later mark an
// order as replacing the certificate (RFC 9773 section 5).
const accountLine = "# ordered by "

// timeLine begins the second line, which says when the certificate was ordered. The certificate itself does not tell which of two is newer:
// CAs shorten lifetimes, and move the start of validity back by minutes or to midnight.
const timeLine = "# ordered at "

// bundle is the content of a certificate's file: the account, the time of the order, the private key, and the chain.
type bundle struct {
	data    []byte
	leaf    *x509.Certificate
	ordered time.Time // It is leaf.NotBefore if the timeLine is missing. Stored files of the first format lack it, and must still open.
}

func parseBundle(data []byte) (*bundle, error) {
	pair, err := tls.X509KeyPair(data, data)
	if err != nil {
		return nil, err
	}
	b := &bundle{data, pair.Leaf, pair.Leaf.NotBefore}
	_, rest, _ := strings.Cut(string(data), "\n"+timeLine)
	text, _, _ := strings.Cut(rest, "\n")
	if ordered, err := time.Parse(time.RFC3339Nano, text); err == nil {
		b.ordered = ordered
	}
	return b, nil
}

// account returns the URL of the account that ordered the certificate. Without an accountLine, the result is the file's first line.
func (b *bundle) account() string {
	line, _, _ := bytes.Cut(b.data, []byte("\n"))
	account, _ := strings.CutPrefix(string(line), accountLine)
	return account
}

// check returns an error if the certificate is not for all names, or has expired.
func (b *bundle) check(names []string, now time.Time) error {
	for _, name := range names {
		if !slices.Contains(b.leaf.DNSNames, name) {
			return fmt.Errorf("the certificate is not valid for %s", name)
		}
	}
	if now.After(b.leaf.NotAfter) {
		return fmt.Errorf("the certificate expired on %s", b.leaf.NotAfter.UTC().Format(time.DateOnly))
	}
	return nil
}
