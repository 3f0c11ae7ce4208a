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

// This file keeps compatibility with legacy edges: older versions (155e789 in docs/reference/earlier-builds.md) that share certificates
// with their private keys in records, which reach every member. This version reads such records, but never writes or relays one, so legacy
// edges have to order their own certificates. The records that lock an ACME order and answer its challenges (orders.go) still work.

// Admit implements [gossip.Options].Admit. It drops the private keys of certificates that this process does not serve, and makes the others
// local, so that gossip does not pass them on.
func (s *State) Admit(r records.Record) (records.Record, bool) {
	if r.Kind != KindCertificate || r.Deleted {
		return r, true
	}
	id, _, _ := strings.Cut(r.Key, " ")
	r.Local = true
	return r, len(s.servedWithID(id)) > 0
}

// acceptLegacyCertificates uses the certificates that running legacy edges share, if they are newer than this edge's certificates.
//
// It deletes the records of edges that no longer run. Otherwise other members would keep a private key for a day, and hand it back after an
// operator has removed it. A legacy edge that still has the certificate shares it again.
func (s *State) acceptLegacyCertificates(node *gossip.Node) {
	list := activeRecords(node.Records(), KindCertificate)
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
		s.acceptCertificate(id, latest.data)
	}
}

// legacyCertificate is a certificate with its private key, assembled from records.
type legacyCertificate struct {
	expires time.Time
	data    []byte
}

// decodeCertificates returns, for each id, the complete certificate with the latest expiry. Records are limited in size, so a certificate
// is split into parts. A record's Key has the form "ID EXPIRY CHECKSUM PART COUNT". PART is zero-padded, so the keys sort in order.
func decodeCertificates(list []records.Record) map[string]legacyCertificate {
	list = slices.Clone(list)
	slices.SortFunc(list, func(a, b records.Record) int { return cmp.Compare(a.Key, b.Key) })
	latest := make(map[string]legacyCertificate)
	var parts [][]byte
	previousPrefix := ""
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
		if prefix != previousPrefix {
			previousPrefix, parts = prefix, nil
		}
		if number != len(parts) {
			continue // A part is missing, so the certificate never becomes complete.
		}
		parts = append(parts, r.Value)
		at := time.Unix(expires, 0)
		if len(parts) != count || !at.After(latest[fields[0]].expires) {
			continue
		}
		if data := slices.Concat(parts...); checksum(data) == fields[2] {
			latest[fields[0]] = legacyCertificate{at, data}
		}
	}
	return latest
}

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:4])
}
