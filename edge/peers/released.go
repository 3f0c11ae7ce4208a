package peers

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/records"
)

// Edges of version 155e789 put certificates with their private keys into records, which reach every member. This version reads such records,
// but never writes or relays one. Those edges therefore order certificates of their own, and claims and answers still work with them.

// Admit implements [gossip.Options].Admit. It drops the private keys of certificates that this process does not serve, and makes the others
// local, so that gossip does not pass them on.
func (s *State) Admit(r records.Record) (records.Record, bool) {
	if r.Kind != KindCertificate || r.Deleted {
		return r, true
	}
	id, _, _ := strings.Cut(r.Key, " ")
	r.Local = true
	return r, len(s.servedAs(id)) > 0
}

// takeReleased uses the certificates that running edges of a released version share, if they are newer than the own ones.
//
// It deletes those of edges that no longer run, because other members would keep a key for a day, and hand it back after an operator has
// removed it. A released edge that still has the certificate shares it again.
func (s *State) takeReleased(node *gossip.Node) {
	list := applying(node.Records(), KindCertificate)
	if len(list) == 0 {
		return
	}
	live := liveMembers(node)
	list = slices.DeleteFunc(list, func(r records.Record) bool {
		if live[r.Owner] {
			return false
		}
		for _, local := range []bool{true, false} { // An error needs no handling, because the record is not used and expires anyway.
			_, _ = node.Records().Write(records.Record{Kind: r.Kind, Key: r.Key, Local: local, Deleted: true, Secret: true, Remembered: r.Remembered}, time.Now())
		}
		return true
	})
	for id, latest := range decodeCertificates(list) {
		s.accept(id, latest.data)
	}
}

// shared is a certificate with its key that members share.
type shared struct {
	expires time.Time
	data    []byte
}

// decodeCertificates returns the complete certificate of each id that expires last. A certificate has several records, as the size of one is limited. Their
// keys are the id, the time of expiry, a checksum, the number of the part, and how many there are.
func decodeCertificates(list []records.Record) map[string]shared {
	list = slices.Clone(list)
	slices.SortFunc(list, func(a, b records.Record) int { return cmp.Compare(a.Key, b.Key) })
	latest := make(map[string]shared)
	var parts [][]byte
	before := ""
	for _, r := range list {
		fields := strings.Split(r.Key, " ")
		if len(fields) != 5 {
			continue
		}
		expires, err := strconv.ParseInt(fields[1], 10, 64)
		number, err2 := strconv.Atoi(fields[3])
		count, err3 := strconv.Atoi(fields[4])
		if err != nil || err2 != nil || err3 != nil {
			continue
		}
		prefix := strings.Join(fields[:3], " ") + " "
		if prefix != before {
			before, parts = prefix, nil
		}
		if number != len(parts) {
			continue // one is missing, so the certificate never becomes complete
		}
		parts = append(parts, r.Value)
		at := time.Unix(expires, 0)
		if len(parts) != count || !at.After(latest[fields[0]].expires) {
			continue
		}
		if data := slices.Concat(parts...); sumOf(data) == fields[2] {
			latest[fields[0]] = shared{at, data}
		}
	}
	return latest
}

func sumOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:4])
}
