package peers

import (
	"context"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// activeRecords returns the records of a kind that are neither deleted nor expired, ordered by key.
func activeRecords(store *records.Store, kind string) []records.Record {
	now := time.Now()
	return slices.DeleteFunc(store.List(kind, now), func(r records.Record) bool { return !r.Applies(now) })
}

// watchRecords calls update with the active records of a kind: at once, and whenever one changes or ends, until ctx ends.
func watchRecords(ctx context.Context, store *records.Store, kind string, update func([]records.Record)) {
	changed, stop := store.Subscribe(kind)
	defer stop()
	for ctx.Err() == nil {
		list := activeRecords(store, kind)
		update(list)
		var ended <-chan time.Time
		if len(list) > 0 {
			first := slices.MinFunc(list, func(a, b records.Record) int { return a.Until.Compare(b.Until) })
			ended = time.After(time.Until(first.Until))
		}
		select {
		case <-changed:
		case <-ended:
		case <-ctx.Done():
		}
	}
}

// writeSecret writes a record that no file contains.
func writeSecret(store *records.Store, kind, key string, value []byte, ttl time.Duration) (records.Record, error) {
	now := time.Now()
	return store.Write(records.Record{Kind: kind, Key: key, Value: value, Until: now.Add(ttl), Secret: true}, now)
}

// deleteSecret ends a secret record early. An error needs no handling, because the record expires anyway.
func deleteSecret(store *records.Store, kind, key string) {
	_, _ = store.Write(records.Record{Kind: kind, Key: key, Deleted: true, Secret: true}, time.Now())
}
