package peers

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func secretRecord(period int64, owner string, stamp uint64) records.Record {
	return records.Record{Key: strconv.FormatInt(period, 10) + " " + owner, Value: make([]byte, 32), Owner: owner, Stamp: stamp}
}

func TestSecretsAreMadeForThisPeriodAndEarlyForTheNext(t *testing.T) {
	now := certs.PeriodStart(1000)
	for _, c := range []struct {
		known []records.Record
		at    time.Duration
		want  []int64
	}{
		{nil, 0, []int64{1000}},
		{nil, 6*time.Hour + 1, []int64{1000, 1001}},
		{[]records.Record{secretRecord(1000, "a", 1)}, 6 * time.Hour, nil},
		{[]records.Record{secretRecord(1000, "a", 1)}, 7 * time.Hour, []int64{1001}},
		{[]records.Record{secretRecord(1000, "a", 1), secretRecord(1001, "b", 2)}, 12 * time.Hour, nil},
		{[]records.Record{{Key: "1000 a", Value: []byte("short")}, {Key: "x", Value: make([]byte, 32)}, {Value: make([]byte, 32)}}, 0, []int64{1000}},
	} {
		if got := missingSecrets(c.known, now.Add(c.at)); !slices.Equal(got, c.want) {
			t.Errorf("%v into the period, knowing %v: %v, want %v", c.at, c.known, got, c.want)
		}
	}
}

func TestAllEdgesWriteWithTheOldestSecret(t *testing.T) {
	first, second := secretRecord(7, "z~1", 1), secretRecord(7, "a~1", 2)
	first.Value[0], second.Value[0] = 1, 2
	for _, list := range [][]records.Record{{first, second}, {second, first}} {
		if got := decodeSecrets(list); len(got) != 2 || got[0].Value[0] != 1 {
			t.Errorf("%v", got)
		}
	}
}

func FuzzSharedSecrets(f *testing.F) {
	f.Add("41234 edge~1", make([]byte, 32))
	f.Add("-1", []byte{})
	testfuzz.Fuzz(f, func(t *testing.T, key string, value []byte) {
		list := []records.Record{{Key: key, Value: value}}
		if len(decodeSecrets(list)) > 0 && len(value) != 32 {
			t.Errorf("a secret of %d bytes", len(value))
		}
		missingSecrets(list, time.Unix(1e9, 0))
	})
}
