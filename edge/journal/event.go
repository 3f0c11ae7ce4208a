package journal

import (
	"encoding/json"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// Event is a log line of level info or above, or something that is counted but not logged. Equal events are merged.
type Event struct {
	ID         uint64      `json:"id"` // The id of the latest occurrence. Ids increase.
	FirstID    uint64      `json:"first_id"`
	Time       time.Time   `json:"time"` // The time of the latest occurrence.
	FirstTime  time.Time   `json:"first_time"`
	Count      uint64      `json:"count"`
	Level      string      `json:"level"` // info, warn or error
	Text       string      `json:"text"`  // The message. Details are in Attributes.
	Attributes []Attribute `json:"attributes"`
}

// Attribute is a detail of an [Event].
type Attribute struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// EventList is the response of /api/v1/events.
type EventList struct {
	Last      uint64  `json:"last_id"`   // The id of the latest event, even if it is not listed.
	Forgotten uint64  `json:"forgotten"` // How many old events were evicted.
	Events    []Event `json:"events"`    // Oldest first.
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
