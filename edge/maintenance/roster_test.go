package maintenance

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
)

// previousFlags are in every role record of commit 021041bf.
const previousFlags = `"nodes":true,"groups":true,"force":true,"forget":true,"find":true,"fitness":true`

// muteMember is a cluster with one other member, which never responds.
type muteMember struct {
	Member
	received int
}

func (m *muteMember) Members() []Member   { return []Member{{Name: "self~1", Host: "self"}, m.Member} }
func (m *muteMember) Send(string, []byte) { m.received++ }

// beside returns a coordinator that has the role record of the other member, unless role is empty.
func beside(t *testing.T, m Member, role string) (*Coordinator, *muteMember) {
	t.Helper()
	m.Name, m.Host = "other~1", "other"
	other, store, now := &muteMember{Member: m}, records.New("self~1"), time.Now()
	if role != "" {
		must.Value(store.Write(records.Record{Kind: kindRole, Key: m.Name, Value: []byte(role), Until: now.Add(time.Hour)}, now))(t)
	}
	return New(Options{Store: store, Peers: other, Random: rand.New(rand.NewPCG(1, 1))}), other
}

func sharingSnapshot() *snapshot { return &snapshot{view: intent.View{Member: true, Shared: true}} }

func TestAnUnsupportedEdgeIsNamedAsTooOldAndAskedNothing(t *testing.T) {
	for name, test := range map[string]struct {
		member Member
		role   string
	}{
		"an old role":                 {role: `{"edge":true,"shares":true,"nodes":true,"groups":true,"force":true,"forget":true}`},
		"no role":                     {},
		"no role, but some endpoints": {member: Member{Announces: true}},
	} {
		t.Run(name, func(t *testing.T) {
			c, other := beside(t, test.member, test.role)
			s, now := sharingSnapshot(), time.Now()
			edges := c.roster.audienceOf(&s.view, false, now).edges
			responses := c.exchange.askAll(t.Context(), edges, func(uint64) message { return message{} })
			if len(responses) != 1 || responses[0].State != TooOld {
				t.Errorf("responses = %+v, want one that is too old", responses)
			}
			if got := c.exchange.askFitness(t.Context(), intent.Target{}, edges, true); len(got) != 1 || got[0].State != TooOld {
				t.Errorf("fitness = %+v, want one edge that is too old", got)
			}
			if slices.ContainsFunc(edges, peer.hasArrivalLog) {
				t.Error("its arrivals would be fetched")
			}

			var w Wait
			p := w.Complete(c.waiter.progress(intent.Command{}, EdgeProgress{State: Complete}, s, now))
			if got := p.Sum().Hosts[TooOld]; !slices.Equal(got, []string{"other"}) {
				t.Errorf("edges that are too old = %q, want the other one", got)
			}
			if first, last := w.Judge(p, now), w.Judge(p, now.Add(maxSilence)); first != Waiting || last != Unreported {
				t.Errorf("results of the wait = %v and %v, want %v and %v", first, last, Waiting, Unreported)
			}
			if other.received > 0 {
				t.Errorf("it was sent %d messages, want none", other.received)
			}
		})
	}
}

func TestASupportedMemberIsNeverTakenForTooOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, test := range map[string]struct {
			member Member
			role   string
			want   []role // It is empty for an agent.
		}{
			"an edge":                     {role: `{"edge":true,"shares":true,"protocol":1}`, want: []role{cooperatingEdge}},
			"an edge of a later version":  {role: `{"edge":true,"shares":true,"protocol":2}`, want: []role{cooperatingEdge}},
			"a previous edge":             {role: `{"edge":true,"shares":true,` + previousFlags + `}`, want: []role{cooperatingEdge}},
			"a previous independent edge": {role: `{"edge":true,"shares":false,` + previousFlags + `}`, want: []role{independentEdge}},
			"a previous agent":            {member: Member{Announces: true}, role: `{"edge":false,"shares":true,` + previousFlags + `}`},
			"its role is on its way":      {member: Member{Since: time.Now()}, want: []role{justJoined}},
			"its role expired in a stop":  {member: Member{Unconfirmed: true}, want: []role{justJoined}},
			"a dead agent without a role": {member: Member{Dead: true, Announces: true}},
		} {
			c, _ := beside(t, test.member, test.role)
			var got []role
			for _, p := range c.roster.peers(time.Now()) {
				got = append(got, p.role)
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("%s: roles = %v, want %v", name, got, test.want)
			}
		}
	})
}

func TestTheRoleRecordStatesTheProtocolAndThePreviousReleasesFlags(t *testing.T) {
	c, _ := beside(t, Member{}, "")
	c.publishMemberRecords(sharingSnapshot(), time.Now())
	got, _ := readRecord[json.RawMessage](c.o.Store, kindRole, "self~1", time.Now())
	if want := `{"edge":false,"shares":true,"protocol":1,` + previousFlags + `}`; string(got) != want {
		t.Errorf("role = %s, want %s", got, want)
	}
}

func TestAnEdgeIsListedAsSharingDrainsWhileNothingIsDrained(t *testing.T) {
	c, _ := beside(t, Member{}, `{"edge":true,"shares":true,"protocol":1}`)
	c.latest.Store(sharingSnapshot())
	if got, want := c.Drains(time.Now()).Edges, []string{"self", "other"}; !slices.Equal(got, want) {
		t.Errorf("edges = %q, want %q", got, want)
	}
}
