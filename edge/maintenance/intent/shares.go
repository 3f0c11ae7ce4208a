package intent

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

const (
	// AllClients is the share of all clients, in thousandths of a percent.
	AllClients = 100_000
	// shareTTL is how long a shared share lasts after the last edge that used it has stopped. It is short, because an edge that starts with the old file would use it again.
	shareTTL = 24 * time.Hour
)

// Route is a route whose share can be set manually. It leads from a listener to an upstream.
type Route struct {
	Listener string `json:"listener"`
	Upstream string `json:"upstream"`
}

// Key returns the key of the route's records.
func (r Route) Key() string { return url.PathEscape(r.Listener) + " " + url.PathEscape(r.Upstream) }

func parseRoute(key string) (Route, bool) {
	listener, upstream, _ := strings.Cut(key, " ")
	l, err := url.PathUnescape(listener)
	u, err2 := url.PathUnescape(upstream)
	return Route{l, u}, err == nil && err2 == nil && l != "" && u != ""
}

// Share is a share that was set manually. It replaces the one in the file until the file has another, or lacks the route.
type Share struct {
	Size   int    // Thousandths of a percent.
	InFile int    // What the file said when it was set.
	By     string // As the status shows it.
	Since  time.Time

	record records.Record
}

// shareValue is the value of a [KindShare] record, whose key is a [Route].
type shareValue struct {
	Share *int  `json:"share"`
	File  int   `json:"file"`
	Since int64 `json:"since"` // Seconds since the epoch.
	pin
}

// SetShare sets the share of a route by hand. To set the share of the file ends the one that was set before.
func (b *Book) SetShare(route Route, size, inFile int, local bool) error {
	if size < 0 || size > AllClients {
		return errors.New("a share must be from 0% to 100%")
	}
	local = b.isLocal(local)
	keys := []string{route.Key()}
	for _, r := range recordsOfRoute(b.list(KindShare), route, b.names(kindListener), b.names(kindUpstream)) {
		if r.Applies(b.Now) && !slices.Contains(keys, r.Key) {
			keys = append(keys, r.Key) // Other edges may still use the former names.
		}
	}
	for _, key := range keys {
		r := records.Record{Kind: KindShare, Key: key, Local: local, Value: encode(shareValue{&size, inFile, b.Now.Unix(), pin{local}}), Until: b.Now.Add(ttlOfShare(local))}
		if size == inFile && local != b.View.Shared { // With --local, the share of the file overrides that of the other edges.
			r = deletion(KindShare, key, local, b.Now.Add(shareTTL))
		}
		if _, err := b.command(r); err != nil {
			return withRemedy(err, "route", local)
		}
	}
	return nil
}

func ttlOfShare(local bool) time.Duration {
	if local {
		return noteTTL
	}
	return shareTTL
}

// shares returns the shares that are in force.
func (b *Book) shares(upstreams names) map[Route]Share {
	var valid map[Route]Share
	b.eachRoute(upstreams, func(route Route, inFile int, about []records.Record) {
		var latest *records.Record
		for i, r := range about {
			switch {
			case r.Local && !b.holds(r, inFile): // A local share that has ended makes way for the shared one.
			case latest == nil, isPinned(r, b.Now) && !isPinned(*latest, b.Now):
				latest = &about[i]
			case isPinned(r, b.Now) == isPinned(*latest, b.Now) && replaces(r, *latest):
				latest = &about[i]
			}
		}
		if latest == nil || !b.holds(*latest, inFile) {
			return
		}
		if valid == nil {
			valid = make(map[Route]Share)
		}
		v := decode[shareValue](*latest)
		valid[route] = Share{Size: *v.Share, InFile: v.File, By: "by hand" + b.origin(*latest, v.Pinned), Since: time.Unix(v.Since, 0), record: *latest}
	})
	return valid
}

// holds reports whether a record sets a share, and the file has had the same share ever since.
func (b *Book) holds(r records.Record, inFile int) bool {
	v := decode[shareValue](r)
	if !r.Applies(b.Now) || v.Share == nil || *v.Share < 0 || *v.Share > AllClients || v.File != inFile {
		return false
	}
	unused, _ := note[unusedShare](b, kindEndedShare, r.Key)
	return unused.Stamp != r.Stamp
}

// eachRoute calls f for each route whose share can be set and that has records.
func (b *Book) eachRoute(upstreams names, f func(route Route, inFile int, about []records.Record)) {
	all := b.list(KindShare)
	if len(all) == 0 {
		return
	}
	listeners := b.names(kindListener)
	for _, l := range b.View.Listeners {
		for _, r := range l.Routes {
			if route := (Route{l.Name, r.Upstream}); r.Settable {
				f(route, r.InFile, recordsOfRoute(all, route, listeners, upstreams))
			}
		}
	}
}

// recordsOfRoute returns the records about a route under its current and former names.
func recordsOfRoute(all []records.Record, route Route, listeners, upstreams names) (about []records.Record) {
	ofListener, ofUpstream := listeners.all(route.Listener), upstreams.all(route.Upstream)
	for _, r := range all {
		if named, ok := parseRoute(r.Key); ok && slices.Contains(ofListener, named.Listener) && slices.Contains(ofUpstream, named.Upstream) {
			about = append(about, r)
		}
	}
	return about
}

func (b *Book) prolongShares() {
	for _, s := range b.shares(b.names(kindUpstream)) {
		b.prolong(s.record, ttlOfShare(s.record.Local))
	}
	for _, r := range b.notes(kindEndedShare) {
		if share, found := b.Store.Get(KindShare, r.Key, false, b.Now); found && share.Applies(b.Now) {
			b.prolong(r, noteTTL) // Other edges may use the share for months.
		}
	}
}
