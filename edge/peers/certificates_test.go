package peers

import (
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAnEdgeThatSharesNothingOrdersItsCertificates(t *testing.T) {
	e := newEdge(t) // Its gossip.share lacks certificates.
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
