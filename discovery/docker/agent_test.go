package docker

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestAContainerHasEndpointsFromItsStartToItsEnd(t *testing.T) {
	f := newFake(t)
	f.has("other", map[string]string{"com.example": "x"})
	f.has("a", labels)
	f.start()
	w := follow(t, f, time.Hour)
	w.sees("name-a" + announced)

	f.has("b", labels, health("starting"))
	f.event("start", "b", "")
	w.sees("name-a"+announced, "name-b: its Docker health check has not succeeded yet")
	f.has("b", labels, health("healthy"))
	f.event("health_status: healthy", "b", "")
	w.sees("name-a"+announced, "name-b"+announced)
	f.has("b", labels, health("unhealthy"))
	f.event("health_status: unhealthy", "b", "")
	w.sees("name-a"+announced, "name-b"+announced+" it is unhealthy: no answer [1m")
	f.has("b", labels, func(s map[string]any) { s["Paused"] = true })
	f.event("pause", "b", "")
	w.sees("name-a"+announced, "name-b"+announced+" it is paused")
	f.has("b", labels)
	f.event("unpause", "b", "")
	w.sees("name-a"+announced, "name-b"+announced)

	f.event("kill", "b", `,"signal":"1"`) // is no end
	f.event("kill", "a", `,"signal":"15"`)
	w.sees("name-a: it is being stopped", "name-b"+announced)
	f.has("a", labels, ended)
	f.event("die", "a", "")
	w.sees("name-a: it has stopped", "name-b"+announced)
	f.has("a", labels, func(s map[string]any) { s["StartedAt"] = "two" })
	f.event("start", "a", "")
	w.sees("name-a"+announced, "name-b"+announced)
	f.removed("b")
	f.event("destroy", "b", "")
	w.sees("name-a" + announced)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.asked["/containers/other/json"] > 0 {
		t.Error("a container without labels was looked at")
	}
}

func TestTheStateOfAContainerIsExplained(t *testing.T) {
	for want, state := range map[string]string{
		"":                 `{"Running":true,"Status":"running"}`,
		"|":                `{"Running":true,"Health":{"Status":"healthy"}}`,
		"||":               `{"Running":true,"Health":{"Status":""}}`, // Podman's for none
		"it is paused":     `{"Running":true,"Paused":true,"Status":"paused"}`,
		"it is restarting": `{"Running":true,"Restarting":true}`,
		"it has stopped":   `{"Running":false,"Status":"created"}`,

		"it is restarting after it exited with code 1":  `{"Running":true,"Restarting":true,"ExitCode":1}`,
		"the Docker Engine could not start it: port is": `{"Running":false,"Status":"created","ExitCode":128,"Error":"port is already allocated"}`,

		"it is unhealthy":         `{"Running":true,"Health":{"Status":"unhealthy"}}`,
		"it is unhealthy: no":     `{"Running":true,"Health":{"Status":"unhealthy","Log":[{"Output":"yes"},{"Output":"no\n"}]}}`,
		"its Docker health check": `{"Running":true,"Health":{"Status":"starting"}}`,
	} {
		var d details
		if err := json.Unmarshal([]byte(`{"State":`+state+`}`), &d); err != nil {
			t.Fatal(err)
		}
		want = strings.Trim(want, "|")
		if got := cmp.Or(d.endReason(), d.explain(d.impairment())); !strings.HasPrefix(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q, want %q", state, got, want)
		}
	}
}

func TestAStopSignalIsDistinguishedFromOthers(t *testing.T) {
	for signal, want := range map[string]bool{"15": true, "9": true, "SIGTERM": true, "2": true, "1": false, "10": false, "28": false, "": false, "37": true} {
		var d details
		d.Config.StopSignal = "SIGRTMIN+3" // as systemd has it
		if d.isStopSignal(signal) != want {
			t.Errorf("signal %q stops it: %v", signal, !want)
		}
	}
	var d details
	d.Config.StopSignal = "SIGHUP"
	if !d.isStopSignal("1") {
		t.Error("the image's own signal does not stop it")
	}
}

func TestOfSeveralEventsAtOnceNoneIsForgotten(t *testing.T) {
	p := newPending()
	for _, line := range []string{"start", "kill", "health_status: unhealthy", "rename"} {
		ev := event{Type: "container", Action: line}
		ev.Actor.ID = "a"
		if line == "kill" {
			ev.Actor.Attributes = map[string]string{"signal": "15"}
		}
		p.add(ev)
	}
	changes, _ := p.takeAll()
	if c := changes["a"]; c.signal != "15" || c.impairment != Unhealthy {
		t.Errorf("%+v", c)
	}
}

func TestWhoDiesIsGoneEvenIfTheEngineHangs(t *testing.T) {
	f := newFake(t)
	f.has("a", labels)
	f.start()
	w := follow(t, f, time.Hour)
	w.sees("name-a" + announced)
	hang := make(chan struct{})
	defer close(hang)
	f.answer("/containers/a/json", func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-hang:
		case <-r.Context().Done():
		}
	})
	f.event("die", "a", "")
	w.sees("name-a: it has stopped")
}

func TestAnAgentContinuesWithTheResultOfThePreviousOne(t *testing.T) {
	f := newFake(t)
	for _, id := range []string{"a", "b", "c", "d"} {
		f.has(id, labels)
	}
	f.start()
	first := follow(t, f, time.Hour)
	first.sees("name-a"+announced, "name-b"+announced, "name-c"+announced, "name-d"+announced)
	f.event("kill", "b", `,"signal":"15"`)
	f.event("kill", "c", `,"signal":"15"`)
	first.sees("name-a"+announced, "name-b: it is being stopped", "name-c: it is being stopped", "name-d"+announced)
	first.mu.Lock()
	handed, err := json.Marshal(first.last)
	first.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	var before []Container
	if err := json.Unmarshal(handed, &before); err != nil {
		t.Fatal(err)
	}
	f.answer("/containers/a/json", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	f.has("c", labels, func(s map[string]any) { s["StartedAt"] = "two" })
	f.removed("d")
	next := follow(t, f, 50*time.Millisecond, before...)
	next.sees("name-a"+announced, "name-b: it is being stopped", "name-c"+announced)
	f.event("die", "a", "")
	next.sees("name-a: it has stopped", "name-b: it is being stopped", "name-c"+announced)
}

func TestAContainerThatTheEngineHangsOnHoldsUpNoOther(t *testing.T) {
	f := newFake(t)
	f.has("a", labels)
	f.has("b", labels)
	f.start()
	w := follow(t, f, time.Hour)
	w.sees("name-a"+announced, "name-b"+announced)
	hang, gaveUp := make(chan struct{}), make(chan struct{})
	defer close(hang)
	f.answer("/containers/a/json", func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-hang:
		case <-r.Context().Done():
			close(gaveUp)
		}
	})
	f.event("rename", "a", "")
	testwait.For(t, func() string {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.asked["/containers/a/json"] < 2 {
			return "a is not looked at"
		}
		return ""
	})
	f.has("b", labels, ended)
	f.event("rename", "b", "") // which alone says nothing of its end
	w.sees("name-a"+announced, "name-b: it has stopped")
	select {
	case <-gaveUp:
		t.Error("b had to wait until a was given up")
	default:
	}
	if !w.State().Connected {
		t.Error("one container that hangs makes the Engine away")
	}
}

func TestAnAnswerFromBeforeAnEventDoesNotCount(t *testing.T) {
	f := newFake(t)
	f.has("a", labels)
	f.start()
	w := follow(t, f, time.Hour)
	w.sees("name-a" + announced)
	asked, release := make(chan struct{}), make(chan struct{})
	f.answer("/containers/a/json", func(rw http.ResponseWriter, _ *http.Request) {
		f.mu.Lock()
		running, _ := json.Marshal(f.containers["a"])
		delete(f.answers, "/containers/a/json")
		f.mu.Unlock()
		close(asked)
		<-release
		rw.Write(running)
	})
	f.event("rename", "a", "")
	<-asked
	f.has("a", labels, ended)
	f.event("die", "a", "")
	w.sees("name-a: it has stopped")
	again, once := make(chan struct{}), sync.Once{}
	f.answer("/containers/a/json", func(_ http.ResponseWriter, r *http.Request) {
		once.Do(func() { close(again) })
		<-r.Context().Done()
	})
	close(release)
	<-again
	f.has("b", labels) // seen after what a's old answer would make
	f.event("start", "b", "")
	w.sees("name-a: it has stopped", "name-b"+announced)
	if n := w.logged("found an endpoint in a container"); n != 2 {
		t.Errorf("it was announced %d times:\n%s", n, w.log)
	}
}

func TestTheFirstResultIsComplete(t *testing.T) {
	f := newFake(t)
	for i := range 40 {
		f.has(fmt.Sprint(i), labels)
	}
	f.start()
	w := follow(t, f, time.Hour)
	testwait.For(t, func() string {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.told == 0 {
			return "nothing is told"
		}
		if w.told == 1 && len(w.last) != 40 {
			t.Errorf("%d containers are told first", len(w.last))
		}
		return ""
	})
}

func TestWhatWasKnownStaysWhileTheEngineIsAway(t *testing.T) {
	f := newFake(t)
	w := follow(t, f, time.Hour)
	testwait.For(t, func() string {
		if s := w.State(); s.Connected || !strings.Contains(s.Error, "there is no socket "+f.path) {
			return fmt.Sprintf("%+v", s)
		}
		return ""
	})
	f.has("a", labels)
	f.has("b", labels)
	f.start()
	w.sees("name-a"+announced, "name-b"+announced)
	testwait.For(t, func() string {
		if s := w.State(); !s.Connected || s.Error != "" {
			return fmt.Sprintf("%+v", s)
		}
		return ""
	})

	f.stop()
	testwait.For(t, func() string {
		if w.State().Connected {
			return "it has not noticed"
		}
		return ""
	})
	w.sees("name-a"+announced, "name-b"+announced)
	f.removed("a")
	f.has("c", labels)
	f.start()
	w.sees("name-b"+announced, "name-c"+announced)
	if n := w.logged("does not answer"); n != 2 {
		t.Errorf("two outages were reported %d times:\n%s", n, w.log)
	}
}

func TestAStreamOfEventsThatIsCutLosesNothing(t *testing.T) {
	f := newFake(t)
	f.has("a", labels)
	f.start()
	w := follow(t, f, time.Hour)
	w.sees("name-a" + announced)
	f.has("b", labels)
	f.cut()
	w.sees("name-a"+announced, "name-b"+announced)
}

func TestAnEventThatIsLostIsMadeUpFor(t *testing.T) {
	f := newFake(t)
	f.has("a", labels)
	f.start()
	w := follow(t, f, 50*time.Millisecond)
	w.sees("name-a" + announced)
	f.has("a", labels, ended)
	w.sees("name-a: it has stopped")
}

func TestOddAnswersHarmOnlyWhatTheyAreAbout(t *testing.T) {
	for name, odd := range map[string]http.HandlerFunc{
		"malformed": send(200, `{"Id": "b", "State": {"Running": "yes"`),
		"empty":     send(200, ``),
		"another":   send(200, `{"hello": "world"}`),
		"null":      send(200, `null`),
		"a failure": send(500, `{"message": "no such\nthing"}`),
		"no JSON":   send(502, `<html>`),
		"too long":  func(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, maxDetailsSize+2)) },
		"a redirect": func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/containers/a/json", http.StatusFound)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t)
			f.has("a", labels)
			f.has("b", labels)
			f.start()
			w := follow(t, f, 50*time.Millisecond)
			w.sees("name-a"+announced, "name-b"+announced)
			f.answer("/containers/b/json", odd)
			f.event("rename", "b", "")
			f.removed("a")
			f.event("destroy", "a", "")
			w.sees("name-b" + announced) // as it was known
			f.event("die", "b", "")
			w.sees("name-b: it has stopped")
			f.answer("/containers/b/json", nil)
			w.sees("name-b" + announced)
		})
	}
}

func TestAListThatIsNotUnderstoodChangesNothing(t *testing.T) {
	f := newFake(t)
	f.has("a", labels)
	f.start()
	w := follow(t, f, 50*time.Millisecond)
	w.sees("name-a" + announced)
	f.answer("/containers/json", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"message":"?"}`) })
	testwait.For(t, func() string {
		if s := w.State(); s.Connected || !strings.Contains(s.Error, "not a valid Docker Engine response") {
			return fmt.Sprintf("%+v", s)
		}
		return ""
	})
	w.sees("name-a" + announced)
	f.answer("/containers/json", nil)
	f.has("a", labels, ended)
	w.sees("name-a: it has stopped")
}

func TestEventsThatAreNotUnderstoodBeginAnew(t *testing.T) {
	for name, line := range map[string]string{"malformed": `{"Type":`, "endless": strings.Repeat("x", maxEventSize+2)} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t)
			f.has("a", labels)
			f.start()
			w := follow(t, f, time.Hour)
			w.sees("name-a" + announced)
			f.line(line)
			f.has("a", labels, ended)
			w.sees("name-a: it has stopped")
		})
	}
}

func TestAProxyThatRefusesIsRecognised(t *testing.T) {
	f := newFake(t)
	f.answer("/events", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	f.start()
	w := follow(t, f, time.Hour)
	testwait.For(t, func() string {
		if s := w.State(); !strings.Contains(s.Error, "GET /events is not allowed (403): configure the socket proxy to allow GET requests for /_ping, /containers and /events") {
			return fmt.Sprintf("%+v", s)
		}
		return ""
	})
}

func TestTheNetworkOfAnotherContainerIsFollowed(t *testing.T) {
	f := newFake(t)
	f.has("a", labels)
	f.has("b", nil)
	f.mu.Lock()
	f.containers["a"]["HostConfig"] = map[string]any{"NetworkMode": "container:b"}
	f.containers["b"]["HostConfig"] = map[string]any{"NetworkMode": "bridge"}
	f.containers["b"]["NetworkSettings"] = map[string]any{"Ports": map[string]any{"1883/tcp": []any{map[string]any{"HostIp": "0.0.0.0", "HostPort": "2883"}}}}
	f.mu.Unlock()
	f.start()
	w := follow(t, f, time.Hour)
	w.sees("name-a: emqx :2883")
	f.removed("b")
	f.line(`{"Type":"container","Action":"destroy","Actor":{"ID":"b"}}`)
	w.sees("name-a: mqedge.service: it uses the network of another container, which was not found")
}

func TestASocketIsWhatDOCKER_HOSTMayHold(t *testing.T) {
	for socket, want := range map[string]string{
		"/var/run/docker.sock": "unix /var/run/docker.sock", "unix:///run/podman/podman.sock": "unix /run/podman/podman.sock",
		"tcp://127.0.0.1:2375": "tcp 127.0.0.1:2375", "tcp://[::1]:2375/": "tcp [::1]:2375",
		"": "", "docker.sock": "", "tcp://127.0.0.1": "", "https://x:1": "", "unix://docker.sock": "",
	} {
		e, err := newEngine(socket)
		if want == "" {
			if err == nil || !strings.Contains(err.Error(), "gossip.docker.socket") {
				t.Errorf("%q: %v", socket, err)
			}
		} else if err != nil || e.network+" "+e.address != want {
			t.Errorf("%q: %+v, %v", socket, e, err)
		}
	}
}

func FuzzEvents(f *testing.F) {
	f.Add([]byte(`{"Type":"container","Action":"die","Actor":{"ID":"a","Attributes":{"mqedge.service":"x"}}}` + "\n"))
	f.Add([]byte(`{"Type":"network","Action":"connect","Actor":{"Attributes":{"container":"a"}}}` + "\n{"))
	testfuzz.Fuzz(f, func(t *testing.T, data []byte) {
		p := newPending()
		s := &stream{body: readCloser{strings.NewReader(string(data))}}
		if s.read(p) == nil {
			t.Error("a stream ends without an error")
		}
		changes, _ := p.takeAll()
		if len(changes) > maxPending {
			t.Error("there is no end to changes")
		}
		for _, pieces := range testfuzz.Readers(data) {
			s := &stream{body: io.NopCloser(pieces)}
			s.read(p)
			if split, _ := p.takeAll(); !maps.Equal(split, changes) {
				t.Errorf("in pieces %+v, whole %+v", split, changes)
			}
		}
	})
}

type readCloser struct{ *strings.Reader }

func (readCloser) Close() error { return nil }

func TestEventsThatComeTooFastMakeItLookAtAll(t *testing.T) {
	p := newPending()
	for i := range maxPending + 1 {
		var ev event
		ev.Type, ev.Action, ev.Actor.ID = "container", "start", fmt.Sprint(i)
		p.add(ev)
	}
	if changes, overflow := p.takeAll(); len(changes) != maxPending || !overflow {
		t.Errorf("%d changes, overflow %v", len(changes), overflow)
	}
}
