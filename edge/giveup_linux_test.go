package edge

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

var giveUpSeed = flag.Uint64("giveup.seed", 0, "the seed of TestLongSoakClientsThatGiveUpLeaveNothingBehind; 0 is a random one")

// Clients of every protocol close, reset or stall at every step of an exchange. The seed decides their order, the moment
// within the step, the byte at which a message is cut, and the version of TLS. The test counts the goroutines and files
// of the process, so it cannot run in parallel with others.
func TestLongSoakClientsThatGiveUpLeaveNothingBehind(t *testing.T) {
	seed := cmp.Or(*giveUpSeed, rand.Uint64())
	t.Logf("repeat with -giveup.seed %d", seed)
	for i, implementation := range []string{"goroutines", "loops"} {
		t.Run(implementation, func(t *testing.T) {
			c := newCrowd(t, rand.New(rand.NewPCG(seed, uint64(i))), Options{Loops: []int{portable, 2}[i], WatchMemory: true})
			before := c.warmUp()

			c.runAll(c.leaving)
			c.runAll(c.stalling)
			c.await("the edge ends stalled connections by itself", c.stillStalled)
			for _, q := range c.stalling {
				q.leave()
			}

			c.await("each accepted connection is counted as ended once", c.miscounted)
			c.await("gauges, files and goroutines are back where they started", func() []string { return c.changedSince(before) })
			c.checkNoEndpointIsBlamed()
			c.checkLimitsAreFree()
		})
	}
}

// crowd is an edge with the clients that will give up on it.
type crowd struct {
	t         *testing.T
	edge      *harness
	endpoints *obedientEndpoints
	fronts    fronts
	random    *rand.Rand
	clients   int

	leaving, stalling []*quitter
}

func newCrowd(t *testing.T, random *rand.Rand, o Options) *crowd {
	t.Helper()
	c := &crowd{t: t, endpoints: startObedientEndpoints(t), fronts: fronts{}, random: random}
	for _, x := range exchanges() {
		for _, kind := range x.kinds() {
			c.plan(&x, kind, o.Loops > 0 && testneed.Long())
		}
	}
	for _, clients := range [][]*quitter{c.leaving, c.stalling} {
		random.Shuffle(len(clients), func(i, j int) { clients[i], clients[j] = clients[j], clients[i] })
	}
	c.edge = startEdge(t, c.fronts.config(t, c.endpoints), o)
	for _, f := range c.fronts {
		f.address = c.edge.Addresses(f.name)[0].String()
	}
	t.Cleanup(func() {
		for _, q := range c.stalling {
			q.leave()
		}
	})
	return c
}

// plan adds clients for each step of x: one for each way to give up, or to save time only one with a random way.
func (c *crowd) plan(x *exchange, kind frontKind, everyWay bool) {
	steps := kind.steps(x, 0)
	preface := slices.IndexFunc(steps, func(s step) bool { return s.name == "preface" })
	c.fronts.of(kind) // warmUp needs the patient front, whichever ways are chosen
	for i := range steps {
		ways := []string{closes, resets, stalls}
		if !everyWay {
			ways = []string{ways[c.random.IntN(len(ways))]}
		}
		for _, how := range ways {
			when := []string{whileSending, afterSending, afterResponse}[c.random.IntN(3)]
			// Callers of gRPC keep idle connections, so no timeout applies after their preface. That for its SETTINGS is fixed, and long.
			kind.impatient = how == stalls && (x.calls == "" || i < preface)
			q := c.newClient(x, c.fronts.of(kind))
			q.steps, q.how, q.when = q.steps[:i+1], how, when
			if how == stalls {
				c.stalling = append(c.stalling, q)
			} else {
				c.leaving = append(c.leaving, q)
			}
		}
	}
}

// newClient returns a client that completes x.
func (c *crowd) newClient(x *exchange, f *front) *quitter {
	c.clients++
	return &quitter{
		front: f, exchange: x, endpoints: c.endpoints, steps: f.steps(x, c.clients),
		how: closes, when: afterResponse, random: rand.New(rand.NewPCG(c.random.Uint64(), 0)),
	}
}

// runAll runs clients, several at a time. Those that stall stay connected.
func (c *crowd) runAll(clients []*quitter) {
	var running sync.WaitGroup
	turns := make(chan struct{}, 16)
	for _, q := range clients {
		if turns <- struct{}{}; c.t.Failed() {
			break
		}
		running.Go(func() {
			// On a busy host, an impatient front may close a connection before its client gives up.
			if err := q.run(); err != nil && !q.front.impatient {
				c.t.Errorf("%v: %v", q, err)
			}
			if q.how != stalls {
				q.leave()
			}
			<-turns
		})
	}
	running.Wait()
	if c.t.Failed() {
		c.t.FailNow()
	}
}

// usage is what the process holds at one moment.
type usage struct {
	gauges     map[string]float64
	files      map[string]bool
	goroutines goleak.Option
}

// warmUp lets the edge open its permanent connections to gRPC servers, and returns the usage without clients.
func (c *crowd) warmUp() usage {
	// A call waits only a second for a server that is not connected yet, which is too short on a busy host.
	c.await("the edge has connected to each gRPC server", c.serversNotConnected)
	var callers []*quitter
	for _, x := range exchanges() {
		if x.calls != "" {
			for _, kind := range x.kinds() {
				callers = append(callers, c.newClient(&x, c.fronts.of(kind)))
			}
		}
	}
	c.runAll(callers)
	c.await("clients that do not give up have ended", func() []string {
		problems := slices.Concat(c.miscounted(), c.open(false))
		if held := c.byListener()["mqedge_budget_held_bytes"][""]; held != 0 {
			problems = append(problems, fmt.Sprintf("%v bytes of the budget are held", held))
		}
		return problems
	})
	c.await("each endpoint is up", c.endpointsNotUp)
	return usage{gauges: c.gauges(), files: openFiles(c.t), goroutines: goleak.IgnoreCurrent()}
}

func (c *crowd) changedSince(before usage) (problems []string) {
	now := c.gauges()
	all := maps.Clone(now)
	maps.Copy(all, before.gauges)
	for name := range all {
		if now[name] != before.gauges[name] {
			problems = append(problems, fmt.Sprintf("%s is %v, and was %v", name, now[name], before.gauges[name]))
		}
	}
	if files := openFiles(c.t); len(files) > len(before.files) {
		maps.DeleteFunc(files, func(name string, _ bool) bool { return before.files[name] })
		problems = append(problems, fmt.Sprintf("more files are open; new are %v", slices.Sorted(maps.Keys(files))))
	}
	if err := goleak.Find(before.goroutines); err != nil {
		problems = append(problems, err.Error())
	}
	return problems
}

// open describes the patient or the impatient fronts that have connections.
func (c *crowd) open(impatient bool) (problems []string) {
	m := c.byListener()
	for _, f := range c.fronts {
		n := m["mqedge_connections_active"][f.name] + float64(f.dialled.Load()) - m["mqedge_connections_accepted_total"][f.name]
		if n != 0 && f.impatient == impatient {
			problems = append(problems, fmt.Sprintf("%s has %v connections", f.name, n))
		}
	}
	return problems
}

// stillStalled describes the impatient fronts that have connections, and the clients that may hold them.
func (c *crowd) stillStalled() []string {
	problems := c.open(true)
	if len(problems) == 0 {
		return nil
	}
	for _, q := range c.stalling {
		if q.front.impatient && q.connected() {
			problems = append(problems, "no end has reached "+q.String())
		}
	}
	return problems
}

func (c *crowd) miscounted() (problems []string) {
	m := c.byListener()
	for _, f := range c.fronts {
		dialled, accepted := float64(f.dialled.Load()), m["mqedge_connections_accepted_total"][f.name]
		refused, closed := m["mqedge_connections_refused_total"][f.name], m["mqedge_connections_closed_total"][f.name]
		if accepted != dialled || refused+closed != accepted {
			problems = append(problems, fmt.Sprintf("%s: %v dialled, %v accepted, %v refused, %v closed", f.name, dialled, accepted, refused, closed))
		}
	}
	return problems
}

func (c *crowd) checkNoEndpointIsBlamed() {
	for _, s := range c.samples() {
		if s.name == "mqedge_upstream_connect_failures_total" && s.value != 0 && !strings.HasSuffix(s.labels["upstream"], "-impatient") {
			c.t.Errorf("clients that left count as %v failures of the endpoint of %s", s.value, s.labels["upstream"])
		}
	}
}

// checkLimitsAreFree lowers all limits to 1. A place that was never released then keeps the first client out, and one
// that was released twice lets a second client in.
func (c *crowd) checkLimitsAreFree() {
	if err := c.edge.rewrite(wideLimits, narrowLimits, shortTimeout.String(), "1h"); err != nil {
		c.t.Fatal(err)
	}
	for _, f := range c.fronts {
		f.impatient = false // its timeouts are long now
	}
	checked := map[*front]bool{}
	var checks sync.WaitGroup
	for _, q := range slices.Concat(c.leaving, c.stalling) {
		if checked[q.front] {
			continue
		}
		checked[q.front] = true
		first, second := c.newClient(q.exchange, q.front), c.newClient(q.exchange, q.front)
		// Concurrent requests behind a load balancer would exceed the limit for their address.
		served := slices.IndexFunc(first.steps, func(s step) bool { return s.await == pong && !s.deadEnd })
		first.steps, second.steps = first.steps[:served+1], second.steps[:served+1]
		checks.Go(func() {
			defer first.leave()
			defer second.leave()
			if err := first.run(); err != nil {
				c.t.Errorf("%s does not serve a single client of %s: %v", q.front.name, q.exchange.name, err)
			} else if second.run() == nil {
				c.t.Errorf("%s serves two clients of %s with limits of 1", q.front.name, q.exchange.name)
			}
		})
	}
	checks.Wait()
}

// await waits until check finds no problems.
func (c *crowd) await(want string, check func() []string) {
	c.t.Helper()
	for deadline := time.Now().Add(giveUpPatience); ; <-time.After(100 * time.Millisecond) {
		problems := check()
		if len(problems) == 0 {
			return
		}
		if time.Now().After(deadline) {
			slices.Sort(problems)
			c.t.Fatalf("want that %s, but:\n%s", want, strings.Join(problems, "\n"))
		}
	}
}
