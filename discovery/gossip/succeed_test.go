package gossip

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// successor takes the place of a node that was killed, as another process does.
func successor(t *testing.T, before *running, o Options) *running {
	t.Helper()
	tcp, udp := before.Sockets()
	streams, err := tcp.File()
	if err != nil {
		t.Fatal(err)
	}
	packets, err := udp.File()
	if err != nil {
		t.Fatal(err)
	}
	if o.Predecessor.Known, err = before.Known(); err != nil {
		t.Fatal(err)
	}
	before.kill()
	ln, err := net.FileListener(streams)
	if err != nil {
		t.Fatal(err)
	}
	pc, err := net.FilePacketConn(packets)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range []*os.File{streams, packets} {
		f.Close()
	}
	o.Name, o.Bind = before.o.Name, before.Addr().String()
	o.Predecessor.Streams, o.Predecessor.Packets = ln.(*net.TCPListener), pc.(*net.UDPConn)
	return start(t, o)
}

func TestAfterAHandoverTheNodeIsAMemberAtOnceAndNothingIsWithdrawn(t *testing.T) {
	agent := start(t, Options{Name: "agent"}) // told to join nobody: the others come to it
	edge := start(t, Options{Name: "edge", Join: join(agent)})
	announce(t, agent, at("emqx", "10.0.0.1:1883", "10.0.0.2:1883")...)
	announce(t, edge, at("edges", "10.0.0.9:8883")...)
	members(t, 2, agent, edge)
	sees(t, edge, "emqx", "10.0.0.1:1883", "10.0.0.2:1883")
	sees(t, agent, "edges", "10.0.0.9:8883")
	began := agent.Addr()

	for range 2 { // twice in a row
		before := agent.name
		agent = successor(t, agent, Options{})
		announce(t, agent, at("emqx", "10.0.0.1:1883", "10.0.0.2:1883")...)
		if agent.Addr() != began || agent.name == before {
			t.Errorf("it is %s at %v", agent.name, agent.Addr())
		}
		testwait.For(t, func() string {
			for _, e := range edge.Endpoints("emqx") {
				if e.State == Left {
					t.Fatalf("%s was withdrawn", e.Addr)
				}
				if e.State != Present || len(e.Announced) != 1 || e.Announced[0] != agent.name {
					return fmt.Sprintf("%+v, want it announced by %s alone", e, agent.name)
				}
			}
			return ""
		})
		sees(t, agent, "edges", "10.0.0.9:8883")
	}
	members(t, 2, agent, edge)
}

func TestWhatThePredecessorKnewIsThereBeforeAnybodyAnswers(t *testing.T) {
	agent := start(t, Options{Name: "agent"})
	edge := start(t, Options{Name: "edge", Join: join(agent)})
	announce(t, agent, at("emqx", "10.0.0.1:1883")...)
	sees(t, edge, "emqx", "10.0.0.1:1883")
	agent.kill()
	edge = successor(t, edge, Options{})
	testwait.For(t, func() string {
		if got := known(edge, "emqx"); len(got) != 1 || !strings.HasPrefix(got[0], "10.0.0.1:1883 ") {
			return fmt.Sprintf("it knows %v, want the endpoint, suspected", got)
		}
		return ""
	})
}

func TestCatchUpAppliesWhatThePredecessorHasLearnedMeanwhile(t *testing.T) {
	edge := start(t, Options{Name: "edge"})
	staying, leaving := start(t, Options{Name: "staying", Join: join(edge)}), start(t, Options{Name: "leaving", Join: join(edge)})
	announce(t, staying, at("emqx", "10.0.0.1:1883", "10.0.0.2:1883")...)
	announce(t, leaving, at("emqx", "10.0.0.3:1883")...)
	sees(t, edge, "emqx", "10.0.0.1:1883", "10.0.0.2:1883", "10.0.0.3:1883")
	next := restored(t, Options{Name: "edge", Predecessor: Predecessor{Known: must.Value(edge.Known())(t)}})
	next.Endpoints("emqx") // A source watches the service from the start.

	announce(t, staying, at("emqx", "10.0.0.1:1883", "10.0.0.4:1883")...)
	must.Succeed(t, leaving.Leave(t.Context()))
	want := []string{"10.0.0.1:1883 in use", "10.0.0.2:1883 left", "10.0.0.3:1883 left", "10.0.0.4:1883 in use"}
	describe := func(n *Node) (all []string) {
		for _, e := range n.Endpoints("emqx") {
			all = append(all, e.Addr+map[bool]string{true: " left", false: " in use"}[e.State == Left])
		}
		return all
	}
	testwait.Until(t, "the predecessor knows the changes", func() bool { return slices.Equal(describe(edge.Node), want) })
	must.Succeed(t, next.CatchUp(must.Value(edge.Known())(t)))
	if got := describe(next); !slices.Equal(got, want) {
		t.Errorf("endpoints = %q, want %q", got, want)
	}
}

func TestSecretsThatAreSharedGoToTheSuccessorAndToNoFile(t *testing.T) {
	o := Options{Name: "edge", KeyFile: keyFile(t, key('k')), StateFile: filepath.Join(t.TempDir(), "state")}
	edge := start(t, o)
	write(t, edge, records.Record{Kind: "tickets", Key: "1", Value: []byte("secret"), Secret: true}, time.Hour)
	edge = successor(t, edge, o)
	holds(t, edge, "tickets", "1=secret")
	edge.kill()
	if saved, err := os.ReadFile(o.StateFile); err != nil || bytes.Contains(saved, []byte(`"tickets"`)) {
		t.Errorf("the file says %s, %v", saved, err)
	}
}
