package gossip

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net/netip"
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// simulation is a cluster in a bubble, where time passes only when nobody has anything to do: what is measured does not depend on
// the machine.
type simulation struct {
	t       *testing.T
	network *memory
	keys    string
	nodes   []*running
}

func (s *simulation) start(endpoints int) *running {
	i := len(s.nodes)
	ip := netip.AddrFrom4([4]byte{10, 0, byte(i / 250), byte(i%250 + 1)})
	o := Options{Name: fmt.Sprintf("host%d", i), Bind: netip.AddrPortFrom(ip, 7946).String(), KeyFile: s.keys, Label: "mqedge", open: s.network.open,
		tune: func(*memberlist.Config) {}, rejoin: rejoinInterval}
	if i > 0 {
		o.Join = []string{"10.0.0.1:7946"}
	}
	n := start(s.t, o)
	var set []Announcement
	for port := range endpoints {
		set = append(set, Announcement{Service: "emqx", Addr: fmt.Sprintf(":%d", 20000+port)})
	}
	must.Succeed(s.t, n.Announce(set))
	s.nodes = append(s.nodes, n)
	return n
}

// until lets time pass until all nodes are as they should be, and returns how long it took.
func (s *simulation) until(what string, limit time.Duration, good func(*running) bool) time.Duration {
	s.t.Helper()
	began := time.Now()
	behind := append([]*running(nil), s.nodes...)
	for {
		var rest []*running
		for _, n := range behind {
			n.mu.Lock()
			if !good(n) {
				rest = append(rest, n)
			}
			n.mu.Unlock()
		}
		if behind = rest; len(behind) == 0 {
			took := time.Since(began)
			s.t.Logf("%s: %v", what, took)
			return took
		}
		if time.Since(began) > limit {
			s.t.Fatalf("%s: %d of %d nodes are not there after %v", what, len(behind), len(s.nodes), limit)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (s *simulation) traffic() (total uint64) {
	for _, n := range s.nodes {
		total += n.transport.in.Load() + n.transport.out.Load()
	}
	return total
}

func (s *simulation) run(count, each int) {
	for i := range count {
		s.start(each)
		if i%10 == 0 {
			time.Sleep(20 * time.Millisecond)
		}
	}
	all := func(n *running) bool {
		return n.catalog.aliveCount == count-1 && n.catalog.announcementCount+len(n.catalog.own.announcements) == count*each
	}
	s.until(fmt.Sprintf("%d members with %d endpoints started within %v", count, count*each, time.Duration(count/10)*20*time.Millisecond), 10*time.Minute, all)

	time.Sleep(time.Minute)
	before, busy := s.traffic(), cpu(s.t)
	time.Sleep(2 * time.Minute)
	s.t.Logf("at rest: for each member %.0f bytes in and out and %v of a processor a second, and %d KiB of memory", float64(s.traffic()-before)/float64(count)/120,
		(cpu(s.t)-busy)/time.Duration(count)/120, heap()/uint64(count)>>10)

	before = s.traffic()
	late := s.start(each)
	took := s.until("a join", time.Minute, func(n *running) bool {
		return n == late || n.catalog.sets[late.name] != nil && n.catalog.alive(late.name)
	})
	s.t.Logf("  %d bytes for each member until then", (s.traffic()-before)/uint64(count))
	s.until("  and it knows all", time.Minute, func(n *running) bool { return n != late || n.catalog.announcementCount == count*each })
	if took > 30*time.Second {
		s.t.Errorf("a join took %v", took)
	}

	must.Succeed(s.t, s.nodes[1].Announce(many(500)))
	s.until("500 endpoints of one host", time.Minute, func(n *running) bool {
		set := n.catalog.sets[s.nodes[1].name]
		return n == s.nodes[1] || len(set.announcements) == 500
	})
	one := many(500)
	one[3].Health = Down
	changed, err := one[3].resolve(netip.Addr{})
	must.Succeed(s.t, err)
	must.Succeed(s.t, s.nodes[1].Announce(one))
	s.until("one of them changes", time.Minute, func(n *running) bool {
		if n == s.nodes[1] {
			return true
		}
		return n.catalog.sets[s.nodes[1].name].announcements[changed.key()].health == Down
	})

	gone := s.nodes[2]
	s.nodes = append(s.nodes[:2:2], s.nodes[3:]...)
	go func() {
		gone.Leave(context.Background())
		gone.end() // The process ends after its leave, and so it answers no more probes.
	}()
	// Gossip picks its receivers at random, so now and then it misses one member, which learns of the leave later.
	missed := make(map[*running]bool)
	began := time.Now()
	s.until("a leave", 2*time.Minute, func(n *running) bool {
		left := n.catalog.sets[gone.name].left
		if !left && time.Since(began) > 10*time.Second {
			missed[n] = true
		}
		return left
	})
	if len(missed) > 1 {
		s.t.Errorf("%d members did not learn of a leave within 10 s", len(missed))
	}
	synctest.Sleep(10 * time.Second)

	stopped := s.nodes[2]
	s.nodes = append(s.nodes[:2:2], s.nodes[3:]...)
	go func() {
		stopped.Stop(context.Background())
		stopped.end()
	}()
	s.until("a stop", 3*time.Minute, func(n *running) bool {
		if kept := len(n.catalog.sets[stopped.name].announcements); kept != each {
			s.t.Errorf("%s has %d endpoints of the stopped member, want %d", n.name, kept, each)
		}
		return n.catalog.hasStopped(stopped.name)
	})
	synctest.Sleep(10 * time.Second)

	dead := s.nodes[2]
	s.nodes = append(s.nodes[:2:2], s.nodes[3:]...)
	dead.kill()
	s.until("a death", 3*time.Minute, func(n *running) bool { return !n.catalog.alive(dead.name) })
	// A member that has missed the leave can bring the departed member back to the others, until their probes of it fail.
	s.until("  and all count the members right", 5*time.Minute, func(n *running) bool { return n.catalog.aliveCount == len(s.nodes)-1 })
	for _, n := range s.nodes {
		s.requireAllAlive(n)
	}
}

// requireAllAlive fails the test if the observer takes a running member for dead, or has ever done so.
func (s *simulation) requireAllAlive(observer *running) {
	s.t.Helper()
	observer.mu.Lock()
	defer observer.mu.Unlock()
	for _, n := range s.nodes {
		if n != observer && (!observer.catalog.alive(n.name) || observer.catalog.members[n.name].wasGone) {
			s.t.Fatalf("%s has taken %s for dead, although it is running", observer.name, n.name)
		}
	}
}

// cpu is the time that all members together have used, which the bubble does not change. Sockets are not in it: there are none.
func cpu(t *testing.T) time.Duration {
	var used syscall.Rusage
	must.Succeed(t, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// heap is what all members together hold.
func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// A thousand take up to an hour on two busy cores, and gigabytes:
//
//	go test -v -run TestManySimulatedMembersAgree -members 1000 -timeout 90m ./discovery/gossip
var simulated = flag.Int("members", 0, "how many members TestManySimulatedMembersAgree has, with 5 endpoints each")

func TestManySimulatedMembersAgree(t *testing.T) {
	count := 10
	if testneed.Long() {
		count = 50
	}
	inMemory(t, func(t *testing.T, m *memory) {
		s := &simulation{t: t, network: m, keys: keyFile(t, key('k'))}
		s.run(cmp.Or(*simulated, count), 5)
	})
}
