package gossip

import (
	"net/netip"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestADeadMemberIsReplacedOnlyByItsHostAtAnotherAddress(t *testing.T) {
	foundDead := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	member := func(host, addr string, started time.Duration) Member {
		name, err := uniqueName(host, foundDead.Add(started))
		must.Succeed(t, err)
		return Member{Name: name, Host: host, Addr: netip.MustParseAddrPort(addr), Since: foundDead}
	}
	for situation, c := range map[string]struct {
		other    Member
		replaced bool
	}{
		"the host was rebuilt":                  {member("host1", "10.0.0.2:7946", time.Hour), true},
		"a reload has changed the port":         {member("host1", "10.0.0.1:7947", -5*time.Second), true},
		"another host has started":              {member("host2", "10.0.0.2:7946", time.Hour), false},
		"a clone ran beside it":                 {member("host1", "10.0.0.2:7946", -time.Hour), false},
		"an edge ran on the same host":          {member("host1", "10.0.0.1:7947", -time.Hour), false},
		"only that edge is back after a reboot": {member("host1", "10.0.0.1:7947", time.Minute), false},
	} {
		c.other.Alive = true
		members := []Member{member("host1", "10.0.0.1:7946", -24*time.Hour), c.other}
		markMovedHosts(members)
		if dead := members[0]; dead.Replaced != c.replaced || dead.Left != c.replaced {
			t.Errorf("%s: the dead member is %+v", situation, dead)
		}
	}
}

func TestAHostThatWasRebuiltUnderAnotherNameAtTheSameAddressReplacesItsMember(t *testing.T) {
	inMemory(t, func(t *testing.T, m *memory) {
		edge := m.startAt(t, "edge", "10.0.0.1", "")
		old := m.startAt(t, "old", "10.0.0.2", "", edge)
		members(t, 2, edge)
		old.kill()
		members(t, 1, edge)
		m.startAt(t, "new", "10.0.0.2", "", edge)
		members(t, 2, edge)
		for _, member := range edge.Members() {
			if !member.Alive && !member.Left {
				t.Errorf("%s still counts as unreachable", member.Host)
			}
		}
	})
}
