package intent

import (
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/proxy/group"
)

// kickTTL is how long a kick may take to reach an edge. A later one would disconnect clients long after the operator has looked at them.
const kickTTL = time.Minute

// Kick closes the connections of a group once. Each edge applies it to the connections that it has when it learns of the kick, so that the
// clocks of edges need not agree.
type Kick struct {
	Filter group.Filter
	Stamp  uint64
}

// kickValue is the value of a [KindKick] record.
type kickValue struct {
	Filter string `json:"filter"` // The parameters of the API.
}

// CheckKick returns the error that [Book.Kick] would return for its arguments.
func (b *Book) CheckKick(f group.Filter, lasts time.Duration) error {
	if lasts != 0 {
		return b.checkBan(f, lasts)
	}
	query := f.Query()
	if len(query) == 0 {
		return errors.New("a kick needs a filter, such as a user name: it never disconnects all clients")
	}
	if size := len(encode(kickValue{query.Encode()})); size > records.MaxSharedValue {
		return fmt.Errorf("the filters take %d bytes, which exceeds the maximum of %d: use fewer or shorter ones", size, records.MaxSharedValue)
	}
	return nil
}

// Kick disconnects a group of clients, and bans them if lasts is not 0. local stands for --local. It returns the kick's record.
func (b *Book) Kick(f group.Filter, lasts time.Duration, local bool) (records.Record, error) {
	if lasts != 0 {
		return b.Ban(f, lasts, local)
	}
	if err := b.CheckKick(f, 0); err != nil {
		return records.Record{}, err
	}
	query := f.Query().Encode()
	r := records.Record{Kind: KindKick, Key: hashKey(query), Local: b.isLocal(local), Value: encode(kickValue{query}), Until: b.Now.Add(kickTTL)}
	return b.Store.Write(r, b.Now)
}

// kicks returns the kicks that are in force. It skips a kick whose filter is empty or has a condition that only a newer mqedge knows,
// because it would select too many clients.
func (b *Book) kicks() (kicks []Kick) {
	for _, r := range b.list(KindKick) {
		if !r.Applies(b.Now) {
			continue
		}
		query, err := url.ParseQuery(decode[kickValue](r).Filter)
		if err != nil || len(query) == 0 {
			continue
		}
		if f, err := group.ParseStrictly(query); err == nil {
			kicks = append(kicks, Kick{f, r.Stamp})
		}
	}
	return kicks
}
