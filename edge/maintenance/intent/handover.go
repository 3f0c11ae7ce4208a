package intent

import (
	"errors"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// Handover is the legacy format (format 1) in which an upgrade passes drains, shares and bans to or from an older version of mqedge. Newer
// versions use a snapshot of the store instead. The older versions dictate the JSON names.
//
// Each command is either Shared (gossiped to all edges) or pinned (for this edge alone). A share, by contrast, is a route's percentage of
// clients.
type Handover struct {
	Drains      []handedDrain      `json:"list,omitempty"`
	Exemptions  []handedExemption  `json:"exempt,omitempty"`
	Shares      []handedShare      `json:"shares,omitempty"`
	EndedShares []handedEndedShare `json:"ended_shares,omitempty"`
	Bans        []handedBan        `json:"blocks,omitempty"`
}

type handedDrain struct {
	Place
	Reason  string        `json:"reason"`
	Over    time.Duration `json:"over,omitempty"`
	HasOver bool          `json:"paced,omitempty"` // The command had --over.
	Keep    bool          `json:"keep,omitempty"`  // The clients stay connected.
	Stamp   uint64        `json:"word"`
	Shared  bool          `json:"stays,omitempty"`
}

// handedExemption is an endpoint that `mqedge enable --local` exempts from a gossiped drain.
type handedExemption struct {
	Place
	Stamp uint64 `json:"word"` // The stamp of the drain.
}

type handedShare struct {
	Route
	Size   int       `json:"share"` // The manual share.
	InFile int       `json:"file"`  // The share in the configuration file.
	By     string    `json:"by"`
	Since  time.Time `json:"since"`
	Stamp  uint64    `json:"stamp"`
	Shared bool      `json:"shared,omitempty"`
}

// handedEndedShare is a manual share that a new configuration file has ended on this edge, while other edges may still use it.
type handedEndedShare struct {
	Route
	Stamp uint64 `json:"stamp"`
}

type handedBan struct {
	Ban   Ban    `json:"block"`
	Stamp uint64 `json:"stamp,omitempty"` // It is 0 unless the ban is shared.
}

// Handover returns the intents in force in the form that older versions understand.
func (b *Book) Handover() Handover {
	s := b.Desired()
	var h Handover
	for _, e := range s.Endpoints {
		if d := e.Drain; d != nil {
			h.Drains = append(h.Drains, b.handedDrain(e.Place, d))
		}
	}
	for _, r := range s.Drains.endpointRecords {
		drainedOnOtherEdges := r.active && !r.Local
		_, drainedHere := s.Drains.Of(r.subject())
		if drainedOnOtherEdges && !drainedHere {
			h.Exemptions = append(h.Exemptions, handedExemption{Place: r.place, Stamp: r.Stamp})
		}
	}
	for route, share := range s.Shares {
		pinned := isPinned(share.record, b.Now)
		h.Shares = append(h.Shares, handedShare{
			Route: route, Size: share.Size, InFile: share.InFile, By: share.By, Since: share.Since,
			Stamp: share.record.Stamp, Shared: !pinned,
		})
	}
	for _, r := range b.listLocal(kindShareStatus) {
		if route, ok := parseRoute(r.Key); ok {
			h.EndedShares = append(h.EndedShares, handedEndedShare{Route: route, Stamp: decode[shareStatus](r).Stamp})
		}
	}
	for _, ban := range s.Bans.All() {
		if ban.ClientID == "" { // Older versions can ban only client ids.
			continue
		}
		if ban.pinned {
			ban.Stamp = 0
		}
		h.Bans = append(h.Bans, handedBan{Ban: ban, Stamp: ban.Stamp})
	}
	return h
}

func (b *Book) handedDrain(p Place, d *Drain) handedDrain {
	h := handedDrain{Place: p, Reason: d.Reason, Keep: d.Keep, Stamp: d.Stamp, Shared: !d.record.Pinned}
	if d.record.Over != "" {
		h.HasOver = true
		h.Over = d.Over
	}
	return h
}

// Restore writes the intents of an older version into a store, as local (not gossiped) records. A Shared intent becomes a stand-in until
// gossip delivers the original, so it keeps the original's stamp (logical timestamp) and owner. A pinned intent gets a new stamp.
func (h Handover) Restore(s *records.Store, now time.Time) (err error) {
	b := Book{Store: s, Now: now}
	restore := func(r records.Record, stamp uint64, keepStamp bool, owner string) {
		r.Local = true
		if keepStamp {
			r.Stamp = stamp
			r.Owner = owner
			s.Merge(r, now)
			return
		}
		_, failed := s.Write(r, now)
		err = errors.Join(err, failed)
	}
	for _, exemption := range h.Exemptions { // Each becomes a deletion that is just later than the drain which it overrides.
		const keepStamp = true
		restore(deletion(KindDrain, exemption.Key(), localRecord, now.Add(drainTTL)), exemption.Stamp+1, keepStamp, "")
	}
	for _, d := range h.Drains {
		v := drainValue{Keep: d.Keep, Pinned: !d.Shared}
		if d.HasOver {
			v.Over = d.Over.String()
		}
		r := records.Record{Kind: KindDrain, Key: d.Key(), Value: encode(v), Until: now.Add(drainTTL)}
		owner := strings.TrimPrefix(d.Reason, "drained by hand on ") // The format has the owner only in this display text.
		restore(r, d.Stamp, d.Shared, owner)
	}
	for _, sh := range h.Shares {
		v := shareValue{Share: &sh.Size, File: sh.InFile, Since: sh.Since.Unix(), Pinned: !sh.Shared}
		r := records.Record{Kind: KindShare, Key: sh.Key(), Value: encode(v), Until: now.Add(shareTTL)}
		owner := strings.TrimPrefix(sh.By, "by hand on ")
		restore(r, sh.Stamp, sh.Shared, owner)
	}
	for _, ended := range h.EndedShares {
		err = errors.Join(err, b.writeLocal(kindShareStatus, ended.Key(), shareStatus{Stamp: ended.Stamp}))
	}
	for _, handed := range h.Bans {
		ban := handed.Ban
		if !ban.Until.After(now) {
			continue
		}
		shared := handed.Stamp != 0
		pinned := !shared
		restore(banRecord(ban.Filter(), ban.Until, localRecord, pinned), handed.Stamp, shared, ban.By)
	}
	return err
}
