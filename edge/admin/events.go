package admin

import (
	"context"
	"net/http"
	"slices"
	"strconv"

	"github.com/mqedge/mqedge/edge/journal"
)

func (s *Server) events(w http.ResponseWriter, r *http.Request) {
	if since, ok := parseSince(w, r); ok {
		writeJSON(w, http.StatusOK, s.o.Source.Events(since))
	}
}

// parseSince reads the parameter since, or responds with an error.
func parseSince(w http.ResponseWriter, r *http.Request) (since uint64, ok bool) {
	text := r.URL.Query().Get("since")
	if text == "" {
		return 0, true
	}
	since, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		writeError(w, http.StatusBadRequest, "since must be a number: use the last id or sample number of the previous response, or omit it")
		return 0, false
	}
	return since, true
}

// Events requests the events after the id since. 0 requests all stored events. So does an id above the server's latest, which may come
// from before a restart.
func (c *Client) Events(ctx context.Context, since uint64) (journal.EventList, error) {
	return request[journal.EventList](ctx, c, http.MethodGet, "/api/v1/events?since="+strconv.FormatUint(since, 10))
}

// EventFollower returns each occurrence of an event once, also across upgrades and restarts of the process. The server merges a repeated
// event into its earlier entry, which gets a new ID and a higher Count, and moves to the end of the list.
//
// Ids start again after a restart, so a request for higher ids could miss events. The follower therefore requests its latest event again.
// If that is missing, it requests all events and skips those that it knows.
type EventFollower struct {
	client *Client
	latest journal.Event
	counts map[eventKey]uint64 // The count with which each event was last returned.
}

// eventKey stays the same when an event is repeated.
type eventKey struct {
	firstID   uint64
	firstTime int64
}

// maxFollowed bounds the memory of a follower. It is well above the number of events that a process keeps.
const maxFollowed = 5000

func keyOf(e journal.Event) eventKey {
	return eventKey{firstID: e.FirstID, firstTime: e.FirstTime.UnixNano()}
}

// FollowEvents returns a follower that begins with all events that are kept.
func (c *Client) FollowEvents() *EventFollower { return &EventFollower{client: c} }

// Next returns the events that have occurred since the previous call. The list's Forgotten, the number of events that the server has
// dropped, is zero unless new events may be among them. After an error the next call continues at the same place.
func (f *EventFollower) Next(ctx context.Context) (journal.EventList, error) {
	previousCounts := f.counts
	if f.latest.ID > 0 && len(f.counts) < maxFollowed {
		list, err := f.client.Events(ctx, f.latest.ID-1)
		if err != nil {
			return list, err
		}
		if slices.ContainsFunc(list.Events, func(e journal.Event) bool { return keyOf(e) == keyOf(f.latest) }) {
			list.Forgotten = 0
			return f.filterUnseen(list, previousCounts), nil
		}
	}
	list, err := f.client.Events(ctx, 0)
	if err != nil {
		return list, err
	}
	f.counts = make(map[eventKey]uint64) // Refilling it from the full list prunes the events that the server has dropped.
	oldestIsUnchanged := len(list.Events) > 0 && previousCounts[keyOf(list.Events[0])] == list.Events[0].Count
	if oldestIsUnchanged {
		list.Forgotten = 0 // The dropped events are older still, so none is new.
	}
	return f.filterUnseen(list, previousCounts), nil
}

// filterUnseen removes the known events from a list, and records every listed event in f.counts, which may be the same map as known.
func (f *EventFollower) filterUnseen(list journal.EventList, known map[eventKey]uint64) journal.EventList {
	all := list.Events
	list.Events = nil
	for _, e := range all {
		if known[keyOf(e)] < e.Count {
			list.Events = append(list.Events, e)
		}
		f.latest, f.counts[keyOf(e)] = e, e.Count
	}
	return list
}

func (s *Server) history(w http.ResponseWriter, r *http.Request) {
	if since, ok := parseSince(w, r); ok {
		writeJSON(w, http.StatusOK, s.o.Source.History(since))
	}
}

func (s *Server) day(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.o.Source.Day())
}

// History requests the samples after the number since. 0 requests all stored samples.
func (c *Client) History(ctx context.Context, since uint64) (journal.History, error) {
	return request[journal.History](ctx, c, http.MethodGet, "/api/v1/history?since="+strconv.FormatUint(since, 10))
}
