package certs

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

// storedTicket is a session ticket, with what its client knew about the session.
type storedTicket struct {
	Ticket         []byte
	Issued         time.Time
	Version, Suite uint16
	SecretHash     string `json:"secret_sha256"`
	Client         string // The common name of the client's certificate, if it had one.
}

// Each testdata/tickets/COMMIT.json has the tickets that a Go client got from the program of that commit, with TLS 1.2 and 1.3, and with
// and without a certificate from client-ca.pem. The ticket_keys_file had the secret below, in the form in which 85c2d3c creates the file.
// 155e789 added the TLS 1.2 entry and compact tickets.
func TestStoredTicketsOpenWhole(t *testing.T) {
	keys := base64.StdEncoding.EncodeToString([]byte("not a secret, only for the tests")) + "\n"
	for _, commit := range []string{"85c2d3c", "155e789"} {
		var samples []storedTicket
		must.Succeed(t, json.Unmarshal(must.Value(os.ReadFile("testdata/tickets/"+commit+".json"))(t), &samples))
		for _, sample := range samples {
			t.Run(fmt.Sprint(commit, " ", tls.VersionName(sample.Version), " ", sample.Client), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					synctest.Sleep(time.Until(sample.Issued.Add(24 * time.Hour))) // The key has been rotated twice.
					o := Options{
						Certificates:   []KeyPair{issue(t, testcert.NewCA(t), ca.Leaf{DNSNames: []string{"edge.example"}})},
						TicketKeysFile: newFolder(t).put("keys", []byte(keys)),
					}
					if sample.Client != "" {
						o.ClientAuth, o.ClientCAFile = Require, "testdata/tickets/client-ca.pem"
					}
					sample.check(t, open(t, o, nil).current.Load().config)
				})
			})
		}
	}
}

// check opens the ticket as a handshake would, and compares the session with the client's.
func (s storedTicket) check(t *testing.T, server *tls.Config) {
	unwrap := server.UnwrapSession
	if unwrap == nil {
		unwrap = server.DecryptTicket
	}
	session := must.Value(unwrap(s.Ticket, tls.ConnectionState{}))(t)
	if session == nil {
		t.Fatal("the ticket leads to a full handshake")
	}
	encoded := must.Value(session.Bytes())(t) // crypto/tls exports none of the fields; see its ticket.go.
	const secretOffset = suiteOffset + 2 + 8
	version, suite := binary.BigEndian.Uint16(encoded), binary.BigEndian.Uint16(encoded[suiteOffset:])
	if version != s.Version || suite != s.Suite {
		t.Errorf("the session has version %#x and suite %#x, want %#x and %#x", version, suite, s.Version, s.Suite)
	}
	if hash := sha256.Sum256(encoded[secretOffset+1:][:encoded[secretOffset]]); hex.EncodeToString(hash[:]) != s.SecretHash {
		t.Error("the session's secret differs from the client's")
	}
	if !bytes.Contains(encoded, []byte(s.Client)) {
		t.Errorf("the session lacks the certificate of %s", s.Client)
	}
}
