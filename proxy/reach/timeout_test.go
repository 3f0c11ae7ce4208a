package reach

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/dial"
)

// hangAt lets a login wait at an endpoint that never responds, and returns when it has given up.
func hangAt(t *testing.T, lease balancer.Lease, l *Login) {
	conn, endpoint := net.Pipe()
	defer conn.Close()
	defer endpoint.Close()
	l.Client = new(caller)
	l.current = attempt{conn: dial.Conn{Conn: conn}, lease: lease, login: l, connect: connect}
	if _, err := l.awaitConnack(); err != errConnackTimeout {
		t.Errorf("the wait ended with %v", err)
	}
}

func TestALoginWaitsLongerOnlyIfNoOtherEndpointWouldBeFaster(t *testing.T) {
	const usual, longest = 30 * time.Second, 2 * time.Minute
	type behaviour func(l *balancer.Lease, second int)
	idle := func(*balancer.Lease, int) {}
	slow := func(l *balancer.Lease, _ int) { l.LoginOverdue(0, 1, overdueAfter) }
	down := func(l *balancer.Lease, _ int) { l.Done(balancer.ConnectFailed) }
	recovers := func(l *balancer.Lease, second int) {
		l.LoginOverdue(0, 1, overdueAfter)
		if second >= 58 {
			l.Answered(time.Millisecond)
		}
	}
	for situation, c := range map[string]struct {
		primary, backup     behaviour
		limit, before, want time.Duration
	}{
		"another is idle":            {idle, down, longest, 0, usual},
		"no other is up":             {down, down, longest, 0, longest},
		"all primaries are slow":     {slow, idle, longest, 0, longest},
		"only a backup is left":      {down, idle, longest, 0, usual},
		"another recovers":           {recovers, down, longest, 0, time.Minute},
		"it is too late for another": {idle, idle, longest, usual, longest},
		"the timeout is written":     {slow, slow, usual, 0, usual},
		"a live move":                {slow, slow, 0, 0, usual},
	} {
		t.Run(situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pool := balancer.New("emqx", balancer.Options{MaxFails: 1})
				pool.Update([]balancer.Endpoint{{Addr: "hung"}, {Addr: "primary"}, {Addr: "backup", Backup: true}})
				take := func(i int) balancer.Lease { return must.Value(pool.Take(pool.Members()[i].ID))(t) }
				for second := 1; second < 120; second += 3 {
					primary, backup := take(1), take(2)
					time.AfterFunc(time.Duration(second)*time.Second, func() {
						c.primary(&primary, second)
						c.backup(&backup, second)
					})
				}
				start := time.Now()
				l := &Login{Timeout: usual, MaxTimeout: c.limit, MaxResponse: 100, searchBegan: start.Add(-c.before)}
				hangAt(t, take(0), l)
				if waited := time.Since(start); waited != c.want {
					t.Errorf("it waited for %v, want %v", waited, c.want)
				}
				if got, want := l.mayTryAnother(errConnackTimeout), c.want < longest; got != want {
					t.Errorf("it may try another endpoint: %v, want %v", got, want)
				}
			})
		})
	}
}

func TestAnOverdueLoginSendsTheNextClientElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := balancer.New("emqx", balancer.Options{})
		pool.Update([]balancer.Endpoint{{Addr: "hung", Weight: 100}, {Addr: "other"}})
		hangAt(t, must.Value(pool.Pick(balancer.PickInfo{}))(t), &Login{Timeout: 10 * time.Second, MaxResponse: 100})
		if next := must.Value(pool.Pick(balancer.PickInfo{}))(t); next.Addr() != "other" {
			t.Error("the next client goes to the hung endpoint too")
		}
	})
}
