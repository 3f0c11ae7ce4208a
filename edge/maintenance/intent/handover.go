package intent

import (
	"errors"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// Handover is format 1 of the intents in an upgrade. Released versions read and write it. Between later ones, the snapshot of the store counts instead.
type Handover struct {
	Drains      []handedDrain     `json:"list,omitempty"`
	Exemptions  []handedExemption `json:"exempt,omitempty"`
	Shares      []handedShare     `json:"shares,omitempty"`
	EndedShares []handedEnd       `json:"ended_shares,omitempty"`
	Bans        []handedBan       `json:"blocks,omitempty"`
}

type handedDrain struct {
	Place
	Reason  string        `json:"reason"`
	Over    time.Duration `json:"over,omitempty"`
	HasOver bool          `json:"paced,omitempty"`
	Keep    bool          `json:"keep,omitempty"`
	Stamp   uint64        `json:"word"`
	Shared  bool          `json:"stays,omitempty"`
}

// handedExemption is an endpoint that is enabled on this edge while others drain it.
type handedExemption struct {
	Place
	Stamp uint64 `json:"word"` // That of the drain.
}

type handedShare struct {
	Route
	Size   int       `json:"share"`
	InFile int       `json:"file"`
	By     string    `json:"by"`
	Since  time.Time `json:"since"`
	Stamp  uint64    `json:"stamp"`
	Shared bool      `json:"shared,omitempty"`
}

// handedEnd is a share that other edges may still use, while the file of this one has another.
type handedEnd struct {
	Route
	Stamp uint64 `json:"stamp"`
}

type handedBan struct {
	Ban   Ban    `json:"block"`
	Stamp uint64 `json:"stamp,omitempty"` // It is 0 unless the ban is shared.
}

// Handover returns the intents in force in the form that released versions understand.
func (b *Book) Handover() Handover {
	s := b.Desired()
	var h Handover
	for _, e := range s.Endpoints {
		if d := e.Drain; d != nil {
			h.Drains = append(h.Drains, b.handedDrain(e.Place, d))
		}
	}
	for _, r := range s.Drains.endpoints {
		drainedOnOtherEdges := r.live && !r.Local
		_, drainedHere := s.Drains.Of(r.subject())
		if drainedOnOtherEdges && !drainedHere {
			h.Exemptions = append(h.Exemptions, handedExemption{r.place, r.Stamp})
		}
	}
	for route, share := range s.Shares {
		h.Shares = append(h.Shares, handedShare{
			Route: route, Size: share.Size, InFile: share.InFile, By: share.By, Since: share.Since,
			Stamp: share.record.Stamp, Shared: !isPinned(share.record, b.Now),
		})
	}
	for _, r := range b.notes(kindEndedShare) {
		if route, ok := parseRoute(r.Key); ok {
			h.EndedShares = append(h.EndedShares, handedEnd{route, decode[unusedShare](r).Stamp})
		}
	}
	for _, ban := range s.Bans.All() {
		if ban.ClientID == "" { // Released versions know no bans of groups.
			continue
		}
		if ban.pinned {
			ban.Stamp = 0
		}
		h.Bans = append(h.Bans, handedBan{ban, ban.Stamp})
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

// Restore writes the intents of a released version into a store. Shared ones become local copies, which the records from gossip replace.
func (h Handover) Restore(s *records.Store, now time.Time) (err error) {
	b := Book{Store: s, Now: now}
	restore := func(r records.Record, stamp uint64, shared bool, by string) {
		r.Local = true
		if shared {
			r.Stamp = stamp
			r.Owner = by
			s.Merge(r, now)
			return
		}
		_, failed := s.Write(r, now)
		err = errors.Join(err, failed)
	}
	for _, exemption := range h.Exemptions { // Each becomes a deletion that is just later than the drain which it overrides.
		restore(deletion(KindDrain, exemption.Key(), true, now.Add(drainTTL)), exemption.Stamp+1, true, "")
	}
	for _, d := range h.Drains {
		v := drainValue{Keep: d.Keep, pin: pin{!d.Shared}}
		if d.HasOver {
			v.Over = d.Over.String()
		}
		r := records.Record{Kind: KindDrain, Key: d.Key(), Value: encode(v), Until: now.Add(drainTTL)}
		restore(r, d.Stamp, d.Shared, strings.TrimPrefix(d.Reason, "drained by hand on "))
	}
	for _, sh := range h.Shares {
		v := shareValue{&sh.Size, sh.InFile, sh.Since.Unix(), pin{!sh.Shared}}
		r := records.Record{Kind: KindShare, Key: sh.Key(), Value: encode(v), Until: now.Add(shareTTL)}
		restore(r, sh.Stamp, sh.Shared, strings.TrimPrefix(sh.By, "by hand on "))
	}
	for _, ended := range h.EndedShares {
		err = errors.Join(err, b.writeNote(kindEndedShare, ended.Key(), unusedShare{Stamp: ended.Stamp}))
	}
	for _, handed := range h.Bans {
		ban := handed.Ban
		if !ban.Until.After(now) {
			continue
		}
		shared := handed.Stamp != 0
		restore(banRecord(ban.Filter(), ban.Until, true, !shared), handed.Stamp, shared, ban.By)
	}
	return err
}
