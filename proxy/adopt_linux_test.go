package proxy

import (
	"bytes"
	"crypto/tls"
	"maps"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

func onTCP(c *net.TCPConn) stream { return c }

func TestAnAdoptedClientIsToldOfADrainBetweenTwoPackets(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, nil)
		s := settings(MQTT)
		secure(s)
		before, after := newRig(t, s, e.addr), newProcess(t, s, e.addr)
		client, broker := attend(t, before, e, enter, "5")
		exchange(t, client, broker)
		send(t, broker, firstHalf)
		receive(t, client, len(firstHalf))
		before.handOverTo(t, after)
		after.closeEach(reason.Shutdown, 0)
		send(t, broker, secondHalf)
		if got, want := receiveEnd(t, client), slices.Concat(secondHalf, []byte{0xe0, 2, 0x8b, 0}); !bytes.Equal(got, want) {
			t.Errorf("the client got %x, want %x", got, want)
		}
		receiveEnd(t, broker)
		after.wantClosed(t, reason.Shutdown)
	})
}

func TestAnAdoptedClientLeavesADrainedEndpoint(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	before, after := newRig(t, settings(MQTT), e.addr), newProcess(t, settings(MQTT), e.addr)
	client, broker := attend(t, before, e, onTCP, "5")
	exchange(t, client, broker)
	before.handOverTo(t, after)
	after.at(e.addr)[0].Close(reason.EndpointDrained, 0)
	if got, want := receiveEnd(t, client), []byte{0xe0, 2, 0x9c, 0}; !bytes.Equal(got, want) {
		t.Errorf("the client got %x, want %x", got, want)
	}
	after.wantClosed(t, "endpoint_drained")
}

func TestAnExchangeThatBeganBeforeAHandoverIsWaitedFor(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	before, after := newRig(t, settings(MQTT), e.addr), newProcess(t, settings(MQTT), e.addr)
	client, broker := attend(t, before, e, onTCP, "5")
	publish := []byte{0x34, 6, 0, 1, 'q', 0, 7, 0} // QoS 2, identifier 7
	send(t, client, publish)
	receive(t, broker, len(publish))
	testwait.Until(t, "the move", func() bool { return before.handOverTo(t, after) == 1 })
	slices.Collect(after.conns.each)[0].closeGracefully(reason.EndpointDrained, time.Hour)
	for _, step := range []struct {
		from, to net.Conn
		packet   []byte
	}{
		{broker, client, []byte{0x50, 2, 0, 7}}, // PUBREC
		{client, broker, []byte{0x62, 2, 0, 7}}, // PUBREL
		{broker, client, []byte{0x70, 2, 0, 7}}, // PUBCOMP
	} {
		send(t, step.from, step.packet)
		if got := receive(t, step.to, len(step.packet)); !bytes.Equal(got, step.packet) {
			t.Fatalf("got %x, want %x", got, step.packet)
		}
	}
	if got, want := receiveEnd(t, client), []byte{0xe0, 2, 0x9c, 0}; !bytes.Equal(got, want) {
		t.Errorf("after the exchange the client got %x, want %x", got, want)
	}
}

func TestADrainThatHasBegunGoesOnAfterAHandover(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, nil)
		s := settings(MQTT)
		secure(s)
		before, after := newRig(t, s, e.addr), newProcess(t, s, e.addr)
		client, broker := attend(t, before, e, enter, "5")
		publish := []byte{0x34, 6, 0, 1, 'q', 0, 7, 0} // QoS 2, identifier 7
		send(t, client, publish)
		receive(t, broker, len(publish))
		slices.Collect(before.conns.each)[0].closeGracefully(reason.EndpointDrained, time.Hour)
		testwait.Until(t, "the move", func() bool { return before.handOverTo(t, after) == 1 })
		send(t, broker, []byte{0x50, 3, 0, 7, 0x97}) // PUBREC, which ends the exchange
		if got, want := receiveEnd(t, client), []byte{0x50, 3, 0, 7, 0x97, 0xe0, 2, 0x9c, 0}; !bytes.Equal(got, want) {
			t.Errorf("the client got %x, want %x", got, want)
		}
		after.wantClosed(t, "endpoint_drained")
	})
}

func TestAHalfClosedConnectionIsHandedOver(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, nil)
		s := settings(TCP)
		secure(s)
		before, after := newRig(t, s, e.addr), newProcess(t, s, e.addr)
		client := enter(before.dial(t))
		endpoint := e.next(t)
		exchange(t, client, endpoint)
		must.Succeed(t, client.CloseWrite())
		if got := receiveEnd(t, endpoint); len(got) > 0 {
			t.Errorf("the endpoint got %x", got)
		}
		if n := before.handOverTo(t, after); n != 1 {
			t.Fatalf("%d moved", n)
		}
		send(t, endpoint, published)
		endpoint.Close()
		if got := receiveEnd(t, client); !bytes.Equal(got, published) {
			t.Errorf("the client got %x, want %x", got, published)
		}
		after.wantClosed(t, "client_closed")
	})
}

func TestMessagesOfAnAdoptedConnectionAreCounted(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	before, after := newRig(t, settings(MQTT), e.addr), newProcess(t, settings(MQTT), e.addr)
	client, broker := attend(t, before, e, onTCP, "5")
	exchange(t, client, broker)
	message := []byte{0x30, 4, 0, 1, 't', 'x'}
	send(t, client, message[:1])
	receive(t, broker, 1)
	before.handOverTo(t, after)
	send(t, client, message[1:])
	receive(t, broker, len(message)-1)
	exchange(t, client, broker)
	hangUp(t, client, broker)
	after.wantClosed(t, "client_closed")
	before.wantMessages(t, 3, 3)
	after.wantMessages(t, 4, 3) // the one that began before the move has its header's end after it
}

func TestAnAdoptedConnectionKeepsItsPlaceAmongTheLimits(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	s := settings(MQTT)
	s.MaxConnections, s.MaxConnectionsPerIP = 2, 1
	before, after := newRig(t, s, e.addr), newProcess(t, s, e.addr)
	client, broker := attend(t, before, e, onTCP, "5")
	exchange(t, client, broker)
	refused := func(reason string) {
		t.Helper()
		late := after.dial(t)
		send(t, late, connects("late")["5"])
		receiveEnd(t, late)
		testwait.Until(t, "a refusal for "+reason, func() bool { return after.Stats().Refused[reason] == 1 })
	}
	before.handOverTo(t, after)
	refused("max_connections_per_ip")
	again, broker2 := attend(t, before, e, onTCP, "5") // the place there is free
	exchange(t, again, broker2)
	before.handOverTo(t, after) // above the limit by address
	refused("max_connections")
	hangUp(t, client, broker)
	hangUp(t, again, broker2)
	after.lines(t, 4)
	last, _ := attend(t, after, e, onTCP, "5")
	last.Close()
}

func TestAnAdoptedConnectionKeepsItsSourcePort(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	before := newRig(t, fromSources(TCP, sourcesOf(100, here)), e.addr)
	set := sourcesOf(100, here, alsoHere)
	after := newProcess(t, fromSources(TCP, set), e.addr)
	_, source := dialThrough(t, before, e)
	if n := before.handOverTo(t, after); n != 1 || source != here {
		t.Fatalf("%d moved from %s", n, source)
	}
	wantInUse(t, set, map[string]int{here: 1})
	if _, source := dialThrough(t, after, e); source != alsoHere {
		t.Errorf("the next one comes from %s", source)
	}
}

func TestAnAdoptedClientCanBeRebalanced(t *testing.T) {
	t.Parallel()
	a, b := newEndpoint(t, nil), newEndpoint(t, nil)
	before, after := newRig(t, settings(MQTT), a.addr), newProcess(t, settings(MQTT), a.addr)
	for range 2 {
		client, broker := attend(t, before, a, onTCP, "5")
		exchange(t, client, broker)
	}
	before.handOverTo(t, after)
	after.pool.Update([]balancer.Endpoint{{Addr: a.addr}, {Addr: b.addr}})
	if surplus, _ := after.pool.Surplus(0, true); surplus[a.addr] != 1 || !after.at(a.addr)[0].Misplaced() {
		t.Errorf("two clients at one of two endpoints make a surplus of %v, want 1 that can move", surplus)
	}
}

func TestASilentClientIsClosedOnTimeAfterAHandover(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	s := settings(MQTT)
	next := settings(MQTT)
	s.KeepAliveMultiplier, next.KeepAliveMultiplier = 1, 1
	before, after := newRig(t, s, e.addr), newProcess(t, next, e.addr)
	client := before.dial(t)
	began := time.Now()
	send(t, client, testmqtt.Connect("device", 5))
	broker := e.next(t)
	send(t, broker, connack)
	receive(t, client, len(connack))
	testwait.Until(t, "the move", func() bool { return before.handOverTo(t, after) == 1 })
	receiveEnd(t, client)
	if l := after.wantClosed(t, "keepalive_timeout"); l.KeepAlive != 5 || time.Since(began) < 4*time.Second {
		t.Errorf("closed after %v: %+v", time.Since(began), l)
	}
}

func TestAConnectionGoesOnIfItsHandoverFails(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, nil)
		s := settings(MQTT)
		secure(s)
		r := newRig(t, s, e.addr)
		client, broker := attend(t, r, e, enter, "5")
		exchange(t, client, broker)
		m := NewHandover([]*Listener{r.Listener}, everything)
		for range 3 {
			moving := m.Next(10)
			if len(moving) != 1 {
				t.Fatalf("%d are moving", len(moving))
			}
			send(t, client, published)
			send(t, broker, published)
			moving[0].Resume()
			receive(t, client, len(published))
			receive(t, broker, len(published))
			exchange(t, client, broker)
			if rest := m.Next(10); rest != nil {
				t.Fatalf("%d are moving, though all were tried", len(rest))
			}
		}
		hangUp(t, client, broker)
		r.wantClosed(t, "client_closed")
	})
}

func TestAConnectionCanBeClosedDuringItsHandover(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	r := newRig(t, settings(MQTT), e.addr)
	client, broker := attend(t, r, e, onTCP, "5")
	exchange(t, client, broker)
	NewHandover([]*Listener{r.Listener}, everything).Next(1)[0].Close(reason.Shutdown)
	if got := receiveEnd(t, client); len(got) > 0 {
		t.Errorf("the client got %x", got)
	}
	r.wantClosed(t, reason.Shutdown)
}

func TestAConnectionThatCannotBeServedAfterAHandoverIsClosedAndLogged(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	before, after := newRig(t, settings(MQTT), e.addr), newProcess(t, settings(MQTT), e.addr)
	client, broker := attend(t, before, e, onTCP, "5")
	exchange(t, client, broker)
	m := NewHandover([]*Listener{before.Listener}, everything).Next(1)[0]
	a := Adoption{Saved: m.Saved, Pool: after.pool, Files: []int{duplicate(t, m.Files[0]), duplicate(t, m.Files[1])}}
	a.Saved.Pair.Reason, a.Saved.Pair.Client.Ended = "", true // which contradict each other
	m.Release()
	if err := after.Adopt(a); err == nil {
		t.Error("it was adopted")
	}
	receiveEnd(t, client)
	receiveEnd(t, broker)
	if l, sent := after.wantClosed(t, reason.Shutdown), len(connects("device")["5"])+len(published); l.ClientID != "device" || l.BytesReceived != sent {
		t.Errorf("access log: %+v; want %d bytes from the client", l, sent)
	}
}

func TestConnectionsThatStayAreCountedByReason(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	s := settings(MQTT)
	s.TLS = serverTLS(t)
	s.TLS.MaxVersion, s.TLS.CipherSuites = tls.VersionTLS12, []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA}
	legacy, plain := newRig(t, s, e.addr), newRig(t, settings(MQTT), e.addr)
	client, broker := attend(t, legacy, e, func(c *net.TCPConn) stream {
		config := clientTLS(t)
		config.CipherSuites = s.TLS.CipherSuites
		return tlsClient(t, c, config)
	}, "5")
	exchange(t, client, broker)
	client, broker = attend(t, plain, e, onTCP, "5")
	exchange(t, client, broker)
	late := plain.dial(t)
	testwait.Until(t, "two connections", func() bool { return plain.Stats().Active == 2 })

	calls := newCallers()
	hooks := settings(GRPC)
	hooks.Route.Calls = calls
	callers := newRig(t, hooks)
	send(t, callers.dial(t), []byte(http2Preface))
	<-calls.served

	listeners := []*Listener{legacy.Listener, plain.Listener, callers.Listener}
	for _, c := range []struct {
		to    Receiver
		moves int
		stay  map[string]int
	}{
		{Receiver{Upstreams: []string{"test"}}, 0, map[string]int{"removed": 2, "connecting": 1, "calls": 1}},
		{Receiver{Listeners: []string{"test"}}, 0, map[string]int{"removed": 2, "connecting": 1, "calls": 1}},
		{everything, 1, map[string]int{"tls": 1, "connecting": 1, "calls": 1}},
	} {
		m := NewHandover(listeners, c.to)
		var moving []*Detached
		for some := m.Next(2); some != nil; some = m.Next(2) {
			moving = append(moving, some...)
		}
		if len(moving) != c.moves {
			t.Errorf("%+v: %d can move, want %d", c.to, len(moving), c.moves)
		}
		for _, m := range moving {
			m.Release()
		}
		if got := m.Staying(); !maps.Equal(got, c.stay) {
			t.Errorf("%+v: %v stay, want %v", c.to, got, c.stay)
		}
	}
	late.Close()
}

func TestAConnectionIsHandedOverOnceItIsServed(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	before, after := newRig(t, settings(MQTT), e.addr), newProcess(t, settings(MQTT), e.addr)
	client := before.dial(t)
	testwait.Until(t, "the connection", func() bool { return before.Stats().Active == 1 })
	m := NewHandover([]*Listener{before.Listener}, everything)
	if moving := m.Next(1); moving != nil {
		t.Fatal("it moves before it is served")
	}
	send(t, client, connects("device")["5"])
	broker := e.next(t)
	receive(t, broker, len(connects("device")["5"]))
	send(t, broker, connackOf(5, 0))
	receive(t, client, len(connackOf(5, 0)))
	testwait.Until(t, "the move", func() bool {
		moving := m.Next(1)
		for _, one := range moving {
			pass(t, one, after)
		}
		return len(moving) > 0
	})
	exchange(t, client, broker)
}

func TestAnAdoptedConnectionArrivesWithItsOriginalTime(t *testing.T) {
	t.Parallel()
	e, s := newEndpoint(t, answers(connackOf(5, 0))), settings(MQTT)
	reported := arrivals(s)
	before, after := newProcess(t, s, e.addr), newProcess(t, s, e.addr)
	send(t, before.dial(t), connects("device")["5"])
	want, old := nextArrival(t, reported), before.open(t, 1)[0]
	moved := time.Now()
	testwait.Until(t, "it has moved", func() bool { return before.handOverTo(t, after) == 1 })
	got := nextArrival(t, reported)
	if want.At = got.At; got != want || !got.At.Before(moved) {
		t.Errorf("got %+v, want %+v from before %v", got, want, moved)
	}
	if state := old.Info().State; state != served.Closing {
		t.Errorf("its state in the previous process is %v", state)
	}
	old.Close(reason.EndpointDrained, 0) // This must not reach the connection any more.
	after.open(t, 1)
}
