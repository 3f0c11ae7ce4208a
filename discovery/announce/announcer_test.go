package announce

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/test/testkey"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// newNode returns one that does not run.
func newNode(t *testing.T) *gossip.Node {
	t.Helper()
	node, err := gossip.New(gossip.Options{
		Bind: "127.0.0.1:0", KeyFile: testkey.File(t),
		Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("10.0.0.0/8")},
	})
	if err != nil {
		t.Fatal(err)
	}
	return node
}

func newAnnouncer(t *testing.T, before Handover) *Announcer {
	return New(Options{Log: slog.New(slog.NewTextHandler(t.Output(), nil)), ClientID: "test", Before: before})
}

// announcing returns an announcer of what is in the file.
func announcing(t *testing.T, file ...Endpoint) *Announcer {
	t.Helper()
	a := newAnnouncer(t, Handover{})
	a.Configure(configOf(newNode(t), file...))
	return a
}

func configOf(node *gossip.Node, file ...Endpoint) Config {
	return Config{Node: node, Endpoints: file, Defaults: Endpoint{
		Announcement: gossip.Announcement{Weight: 1}, Check: Check{Interval: 5 * time.Second, Timeout: 3 * time.Second, Rise: 2, Fall: 3},
	}}
}

// run runs an announcer until the test ends.
func run(t *testing.T, a *Announcer) {
	t.Cleanup(startTask(context.Background(), a.Run))
}

func inFile(addr string) Endpoint {
	return Endpoint{Service: "emqx", Addr: addr, Weight: 1, Check: Check{Type: "none"}}
}

func containerWith(name, run string, endpoints ...docker.Endpoint) docker.Container {
	return docker.Container{ID: name, Name: name, Run: run, Endpoints: endpoints}
}

func unchecked(addr string) docker.Endpoint {
	return docker.Endpoint{Service: "emqx", Addr: addr, Check: docker.Check{Type: "none"}}
}

// summary is each announcement as its address, state, container and reason.
func summary(a *Announcer) []string {
	var out []string
	for _, one := range a.Status().Announcements {
		out = append(out, strings.TrimSpace(one.Address+" "+one.State+" "+one.Container+" "+one.Reason))
	}
	return out
}

func TestOneContainerThatCannotBeAnnouncedHarmsNoOther(t *testing.T) {
	a := announcing(t, inFile("10.0.0.5:1883"))
	a.setContainers(nil, []docker.Container{
		containerWith("a", "1", unchecked("10.0.0.5:1884"), unchecked("192.168.0.1:1883")),
		containerWith("b", "1", unchecked("10.0.0.5:1884")),
		containerWith("c", "1", unchecked("10.0.0.5:1883")),
		containerWith("d", "1", docker.Endpoint{Service: "emqx", Addr: "10.0.0.5:1885", Check: docker.Check{Type: "none"}, Note: "known", Weight: 7}),
		{ID: "e", Name: "e", Reason: "a label is wrong", Wrong: true},
	})
	want := []string{
		"10.0.0.5:1883 up",
		"10.0.0.5:1884 up a",
		"10.0.0.5:1885 up d known",
		`192.168.0.1:1883 refused a address "192.168.0.1:1883": other members would refuse it (gossip.allow: 127.0.0.0/8, 10.0.0.0/8); ` +
			`announce another address, or add its network to gossip.allow`,
		"10.0.0.5:1884 refused b the endpoint is already announced by container a",
		"10.0.0.5:1883 refused c the endpoint is already announced by gossip.announce in the configuration file",
	}
	if got := summary(a); !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if one := a.Status().Announcements[2]; one.Weight != 7 {
		t.Errorf("weight 7 became %d", one.Weight)
	}
	a.setContainers(nil, nil)
	if got := summary(a); !slices.Equal(got, []string{"10.0.0.5:1883 up"}) {
		t.Errorf("without containers: %q", got)
	}
}

func TestAContainerThatStartsAgainHasToProveItselfAgain(t *testing.T) {
	l := testport.Listen(t)
	a := announcing(t)
	run(t, a)
	checked := docker.Endpoint{Service: "emqx", Addr: l.Addr().String(), Check: docker.Check{Type: "tcp", Interval: time.Hour, Timeout: time.Minute}}
	await := func(want string) {
		t.Helper()
		deadline := time.After(20 * time.Second)
		for {
			got := summary(a)
			if len(got) == 1 && strings.HasPrefix(got[0], want) {
				return
			}
			select {
			case <-deadline:
				t.Fatalf("%q, want %q", got, want)
			case <-time.After(5 * time.Millisecond):
			}
		}
	}
	a.setContainers(nil, []docker.Container{containerWith("a", "1", checked)})
	await(l.Addr().String() + " up a")
	heavier := checked
	heavier.Weight = 5
	a.setContainers(nil, []docker.Container{containerWith("a", "1", heavier)})
	if got := summary(a); got[0] != l.Addr().String()+" up a" {
		t.Errorf("another weight makes it %q", got)
	}
	l.Close()
	a.setContainers(nil, []docker.Container{containerWith("a", "2", heavier)})
	await(l.Addr().String() + " waiting a its health check has not succeeded yet: ")
}

func TestWhatIsAnnouncedStaysSoUnderAnotherNameOrWithACheck(t *testing.T) {
	hangs, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer hangs.Close()
	addr := hangs.Addr().String()
	a := announcing(t)
	run(t, a)
	a.setContainers(nil, []docker.Container{containerWith("a", "1", unchecked(addr))})
	asked := docker.Endpoint{Service: "emqx", Addr: addr, Check: docker.Check{Type: "mqtt", Interval: time.Hour, Timeout: time.Hour}}
	for _, name := range []string{"a", "renamed"} {
		c := containerWith("a", "1", asked)
		c.Name = name
		a.setContainers(nil, []docker.Container{c})
		if got := summary(a); !slices.Equal(got, []string{addr + " up " + name}) {
			t.Errorf("%q", got)
		}
	}
	checked := inFile(addr)
	checked.Check.Type, checked.Check.Interval, checked.Check.Timeout = "mqtt", time.Hour, time.Hour
	for _, one := range []Endpoint{inFile(addr), checked} {
		a.Configure(configOf(a.config.Node, one))
		if got := summary(a); !slices.Equal(got, []string{addr + " up"}) {
			t.Errorf("in the file: %q", got)
		}
	}
}

func TestManyContainersAreNoGreatWork(t *testing.T) {
	a := announcing(t)
	var all []docker.Container
	for i := range 1024 {
		name := fmt.Sprint("c", i)
		all = append(all, containerWith(name, "1", unchecked(fmt.Sprintf("10.0.%d.%d:1883", i/256, i%256)), unchecked(fmt.Sprintf("10.0.%d.%d:1883", i/256, i%256))))
	}
	a.setContainers(nil, all)
	perChange := testing.AllocsPerRun(3, func() { a.setContainers(nil, all) })
	if got := len(summary(a)); got != 2*len(all) { // each is refused once
		t.Errorf("%d", got)
	}
	if perChange > 200*float64(len(all)) {
		t.Errorf("%.0f allocations when one of them changes", perChange)
	}
}

func TestWhatAContainerSaysIsLaidOverTheDefaults(t *testing.T) {
	a := announcing(t)
	e := a.containerEntry(containerWith(strings.Repeat("ü", 100), "1"), docker.Endpoint{
		Service: "emqx", Addr: ":1883", SendProxy: "on", Check: docker.Check{Type: "emqx", Addr: "10.0.0.5:28083", Fall: 9, Interval: time.Second},
	})
	want := Endpoint{
		Service: "emqx", Addr: ":1883", Weight: 1, Facts: map[string]string{"send_proxy": "on", "container": strings.Repeat("ü", 64)},
		Check: Check{Type: "emqx", Addr: "10.0.0.5:28083", Interval: time.Second, Timeout: time.Second, Rise: 2, Fall: 9},
	}
	if !reflect.DeepEqual(e.Endpoint, want) {
		t.Errorf("%+v\nwant\n%+v", e.Endpoint, want)
	}
}

func TestAnAnnouncementThatTheNodeRefusesIsNamedByItsKey(t *testing.T) {
	node := newNode(t)
	err := configOf(node, inFile(":1883"), inFile("192.168.0.1:1883")).Validate()
	if err == nil || !strings.HasPrefix(err.Error(), "gossip.announce[1]: ") {
		t.Errorf("%v", err)
	}
	if err := configOf(node, make([]Endpoint, 4097)...).Validate(); err == nil || !strings.Contains(err.Error(), "the maximum of 4096") {
		t.Errorf("%v", err)
	}
}
