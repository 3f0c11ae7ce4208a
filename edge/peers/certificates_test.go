package peers

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// parts returns the list of a certificate.
func parts(id string, expires int64, data []byte) []records.Record {
	var list []records.Record
	all := slices.Collect(slices.Chunk(data, records.MaxSharedValue))
	for i, part := range all {
		list = append(list, records.Record{Key: fmt.Sprintf("%s %d %s %02d %02d", id, expires, checksum(data), i, len(all)), Value: part})
	}
	return list
}

func TestTheLatestCompleteCertificateIsUsed(t *testing.T) {
	old, latest, next := bytes.Repeat([]byte("old"), 1000), bytes.Repeat([]byte("latest"), 1000), bytes.Repeat([]byte("next"), 1000)
	list := slices.Concat(parts("a", 1000, old), parts("a", 2000, latest), parts("a", 3000, next)[1:], parts("b", 500, old))
	slices.Reverse(list)
	got := decodeCertificates(list)
	if len(got) != 2 || !bytes.Equal(got["a"].data, latest) || !bytes.Equal(got["b"].data, old) {
		t.Errorf("%d certificates, a until %v", len(got), got["a"].expires)
	}
	damaged := parts("a", 1000, old)
	damaged[1].Value = damaged[0].Value[1:]
	if got := decodeCertificates(damaged); len(got) != 0 {
		t.Errorf("a damaged certificate is used: %v", got)
	}
}

func FuzzSharedCertificates(f *testing.F) {
	f.Add("a 1000 01234567 00 01", []byte("data"))
	f.Add("a -1 x -1 0", []byte{})
	testfuzz.Fuzz(f, func(t *testing.T, key string, value []byte) {
		for id, c := range decodeCertificates([]records.Record{{Key: key, Value: value}}) {
			if !strings.HasPrefix(key, id) || !bytes.Equal(c.data, value) {
				t.Errorf("%q is %+v", key, c)
			}
		}
	})
}

func TestAnEdgeThatSharesNothingOrdersItsCertificates(t *testing.T) {
	e := newEdge(t) // gossip is not encrypted
	release, ok := e.Claim(t.Context(), "mqtt.example.com-01234567")
	if !ok {
		t.Fatal("the claim failed")
	}
	release()
	must.Succeed(t, e.Answer("mqtt.example.com-01234567", []acme.Challenge{{Token: "t", Answer: "a"}}))
	if all := slices.Concat(activeRecords(e.node.Records(), KindClaim), activeRecords(e.node.Records(), KindAnswer)); len(all) > 0 {
		t.Errorf("it has shared %v", all)
	}
}

func TestTheOldestClaimOfAnotherHostCounts(t *testing.T) {
	node := newNode(t)
	const id = "mqtt.example.com-01234567"
	_, err := writeSecret(node.Records(), KindClaim, id+" "+node.Name(), []byte{1}, time.Minute)
	must.Succeed(t, err)
	if claimedBefore(node, id, records.Record{Stamp: ^uint64(0)}) {
		t.Error("the own claim is one of another host")
	}
}
