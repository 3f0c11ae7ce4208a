package intent

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/group"
)

func (e *edge) ban(clientID string, lasts time.Duration, local bool) error {
	_, err := e.Ban(group.Filter{ClientID: clientID}, lasts, local)
	return err
}

func TestAShortenedBanDoesNotReturnFromAnEdgeThatMissedIt(t *testing.T) {
	one, two := pair(t)
	one.must(one.ban("dev", 24*time.Hour, false))
	two.learn(one)
	one.must(one.ban("dev", 2*time.Second, false))
	one.Now = one.Now.Add(2 * time.Hour)
	one.learn(two)
	two.learn(one)
	if a, b := one.state().Bans, two.state().Bans; a.Len()+b.Len() > 0 {
		t.Errorf("bans: %v and %v", a, b)
	}
}

func TestAnEdgeEndsABanThatHasNotReachedIt(t *testing.T) {
	one, two := pair(t)
	one.must(one.ban("dev", time.Hour, false))
	two.Now = one.Now
	if err := two.Unban(group.Filter{ClientID: "dev"}); !errors.Is(err, ErrNotBanned) {
		t.Errorf("error %v", err)
	}
	if one.learn(two); new(one.state().Bans).Len() > 0 {
		t.Error("the ban stays")
	}
}

func TestBansBeyondTheLimitsAreRefused(t *testing.T) {
	e := newEdge(t, "one")
	for _, err := range []error{
		e.ban("", time.Hour, false), e.ban(strings.Repeat("x", maxBannedID+1), time.Hour, false), e.ban("dev", 0, false), e.ban("dev", maxBanTime+1, false),
	} {
		if err == nil {
			t.Error("a ban was accepted")
		}
	}
	e.must(e.ban(strings.Repeat("\xff", maxBannedID), maxBanTime, false))
}

func TestAFullTableRefusesANewBanButLetsABanBeReplaced(t *testing.T) {
	e := newEdge(t, "one")
	for i := range maxBans { // Book.Ban reads all bans for each new one, so filling the table with it would take seconds.
		_, err := e.writeCommand(banRecord(group.Filter{ClientID: fmt.Sprint("dev", i)}, e.Now.Add(time.Hour), false, false))
		e.must(err)
	}
	if err := e.ban("another", time.Hour, false); err == nil || !strings.Contains(err.Error(), "which is the maximum") {
		t.Errorf("a new ban in a full table has the error %v", err)
	}

	want := e.Now.Add(24 * time.Hour)
	e.must(e.ban("dev0", 24*time.Hour, false))
	bans := e.state().Bans
	prolonged, _ := bans.Of(group.Filter{ClientID: "dev0"})
	if !prolonged.Until.Equal(want) || bans.Len() != maxBans {
		t.Errorf("the ban lasts until %v, and there are %d bans; want %v and %d", prolonged.Until, bans.Len(), want, maxBans)
	}
}

func TestABanKeepsAClientIDThatIsNotText(t *testing.T) {
	data, err := json.Marshal(Ban{ClientID: "dev\xff"})
	var got Ban
	if err != nil || json.Unmarshal(data, &got) != nil || got.ClientID != "dev\xff" {
		t.Errorf("%s gives %q: %v", data, got.ClientID, err)
	}
}
