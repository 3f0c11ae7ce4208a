package intent

import (
	"encoding/json"
	"errors"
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

func TestABanKeepsAClientIDThatIsNotText(t *testing.T) {
	data, err := json.Marshal(Ban{ClientID: "dev\xff"})
	var got Ban
	if err != nil || json.Unmarshal(data, &got) != nil || got.ClientID != "dev\xff" {
		t.Errorf("%s gives %q: %v", data, got.ClientID, err)
	}
}
