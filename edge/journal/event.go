package journal

import (
	"encoding/json"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// Event is a log line of level info or above, or something that is counted but not logged. Equal events are merged.
type Event struct {
	ID         uint64      `json:"id"`         // of the latest occurrence; increases
	FirstID    uint64      `json:"first_id"`   // of the first occurrence
	Time       time.Time   `json:"time"`       // of the latest occurrence
	FirstTime  time.Time   `json:"first_time"` // of the first occurrence
	Count      uint64      `json:"count"`
	Level      string      `json:"level"` // info, warn or error
	Text       string      `json:"text"`  // without details, which are attributes
	Attributes []Attribute `json:"attributes"`
}

// Attribute is a detail of an [Event].
type Attribute struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// EventList is the answer of /api/v1/events.
type EventList struct {
	Last      uint64  `json:"last_id"`   // of the latest event, even if it is not listed
	Forgotten uint64  `json:"forgotten"` // number of events that later ones replaced
	Events    []Event `json:"events"`    // oldest first
}

// MarshalJSON implements json.Marshaler.
func (l EventList) MarshalJSON() ([]byte, error) {
	type plain EventList
	l.Events = slicesx.OrEmpty(l.Events)
	return json.Marshal(plain(l))
}

// MarshalJSON implements json.Marshaler.
func (e Event) MarshalJSON() ([]byte, error) {
	type plain Event
	e.Attributes = slicesx.OrEmpty(e.Attributes)
	return json.Marshal(plain(e))
}
