package intent

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// kindAbandonedShare is that of a shared record which says that no edge uses a share any more. An edge writes it when the share ends there, and every edge
// that still uses the share deletes it. To delete the share itself would end it on edges that are stopped or cut off.
//
// Gossip sends records in the order of their kinds, so a new member gets this one before the share.
const kindAbandonedShare = "abandoned_share"

// unusedShare is the value of the records of kindEndedShare and kindAbandonedShare. They have the key of the share.
type unusedShare struct {
	Stamp uint64 `json:"stamp"`
	// Pending means that the share has not ended here, because the file that differs is older than the command. The next file may match.
	Pending bool `json:"pending,omitempty"`
}

// endShares ends each share on this edge whose route is not in the file, or has another share there. Loaded says that the file has just been loaded.
func (b *Book) endShares(upstreams names, loaded bool) (err error) {
	inFile := make(map[string]int)
	b.eachRoute(upstreams, func(_ Route, size int, about []records.Record) {
		for _, r := range about {
			inFile[r.Key] = size
		}
	})
	for _, r := range b.list(KindShare) {
		size, routed := inFile[r.Key]
		switch matches := routed && size == decode[shareValue](r).File; {
		case !r.Applies(b.Now):
		case !r.Local:
			err = errors.Join(err, b.followSharedShare(r, matches, loaded))
		case !matches:
			_, failed := b.Store.Write(deletion(KindShare, r.Key, true, b.Now.Add(shareTTL)), b.Now)
			err = errors.Join(err, failed)
		}
	}
	return err
}

// followSharedShare notes whether this edge uses a shared share. It leaves the share's record to the other edges.
func (b *Book) followSharedShare(r records.Record, matches, loaded bool) error {
	unused, _ := note[unusedShare](b, kindEndedShare, r.Key)
	pending := unused.Stamp == r.Stamp
	if pending && !unused.Pending {
		return nil // It has ended for good.
	}
	mark, _ := b.Store.Get(kindAbandonedShare, r.Key, false, b.Now)
	abandoned := mark.Applies(b.Now) && decode[unusedShare](mark).Stamp == r.Stamp
	ended := unusedShare{Stamp: r.Stamp}
	var err error
	switch {
	case abandoned && (pending || b.cameAfter(mark, r)), !matches && (loaded && pending || !loaded && b.cameAfter(r, r)):
		err = b.writeNote(kindEndedShare, r.Key, ended) // It was never in force here.
	case !matches && loaded:
		// The record outlasts the share's, which no edge prolongs any more.
		_, err = b.Store.Write(records.Record{Kind: kindAbandonedShare, Key: r.Key, Value: encode(ended), Until: b.Now.Add(shareTTL + time.Hour)}, b.Now)
		err = errors.Join(err, b.writeNote(kindEndedShare, r.Key, ended))
	case !matches && !pending:
		err = b.writeNote(kindEndedShare, r.Key, unusedShare{Stamp: r.Stamp, Pending: true})
	case matches && pending:
		err = b.dropNote(kindEndedShare, r.Key)
	case matches && abandoned:
		_, err = b.Store.Write(deletion(kindAbandonedShare, r.Key, false, b.Now), b.Now)
	}
	return err
}

// cameAfter reports whether this edge began to share commands after a record was written, and did not bring a copy of the share along.
func (b *Book) cameAfter(r, share records.Record) bool {
	sharing, _ := b.Store.Get(kindSharing, "drains", true, b.Now)
	own, _ := b.Store.Get(KindShare, share.Key, true, b.Now)
	return sharing.Stamp > r.Stamp && own.Stamp != share.Stamp
}
