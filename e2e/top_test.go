package e2e

import (
	"fmt"
	"os/exec"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"
	"golang.org/x/term"

	"github.com/mqedge/mqedge/internal/test/must"
)

func startTop(t testing.TB, e *edge, environment ...string) *screen {
	t.Helper()
	cmd := exec.Command(mqedge, "top", "--admin", e.admin, "--interval", "100ms")
	return startInTerminal(t, cmd, pty.Winsize{Rows: 40, Cols: 100}, environment...)
}

// ended checks that the terminal has its old state.
func (s *screen) ended() {
	s.t.Helper()
	if err := s.cmd.Wait(); err != nil {
		s.t.Errorf("mqedge top: %v", err)
	}
	after, err := term.GetState(int(s.tty.Fd()))
	must.Succeed(s.t, err)
	if !reflect.DeepEqual(after, s.before) {
		s.t.Errorf("the state of the terminal is %+v, want %+v", after, s.before)
	}
	s.shows("\x1b[?25h\x1b[?1049l")
}

func TestTopShowsAnEdgeAndRestoresTheTerminal(t *testing.T) {
	t.Parallel()
	a, b := startFake(t, acknowledge), startFake(t, acknowledge)
	e := balanced(t, fmt.Sprintf(`{endpoints: %s}`, endpoints(a.address(), b.address())))
	mustConnect(t, e.addr("mqtt"), nil, "one")

	s := startTop(t, e)
	s.shows(a.address())
	s.shows("\x1b[1mUPSTREAM emqx")
	s.shows("every 100ms")
	e.call("POST", "/api/v1/upstreams/emqx/endpoints/"+a.address()+"/drain?keep=true")
	s.shows("drained by hand")
	s.shows("endpoint drained by hand; its connections stay")
	s.resize(pty.Winsize{Rows: 40, Cols: 59})
	s.shows("↑↓ scro…")
	s.pty.WriteString("p")
	s.shows("1 without problems")
	s.pty.WriteString("q")
	s.ended()

	killed := startTop(t, e, "NO_COLOR=1")
	killed.shows(b.address())
	if strings.Contains(killed.out.String(), "\x1b[1m") {
		t.Error("colours in spite of NO_COLOR")
	}
	must.Succeed(t, killed.cmd.Process.Signal(syscall.SIGTERM))
	killed.ended()

	interrupted := startTop(t, e)
	interrupted.shows(b.address())
	interrupted.pty.WriteString("\x03") // Ctrl-C
	interrupted.ended()
}

func TestTopPrintsOneScreenWithoutATerminal(t *testing.T) {
	t.Parallel()
	e := balanced(t, fmt.Sprintf(`{endpoints: %s}`, endpoints(startFake(t, acknowledge).address())))
	out, errs, code := run(t, "top", "--admin", e.admin, "--interval", "100ms")
	if code != 0 || errs != "" || strings.Contains(out, "\x1b") || !containsAll(out, []string{"ready", "UPSTREAM emqx", "LISTENER", "EVENTS", "serving"}) {
		t.Errorf("%d %s%s", code, out, errs)
	}
	if _, errs, code := run(t, "top", "--interval", "1ms"); code != 2 || !strings.Contains(errs, "the minimum is 100ms") {
		t.Errorf("%d %s", code, errs)
	}
	if _, errs, code := run(t, "top", "--admin", deadAddress(t)); code != 1 || !strings.Contains(errs, "is mqedge running") {
		t.Errorf("%d %s", code, errs)
	}
}

func TestEventsAndTheHistoryAreRecorded(t *testing.T) {
	t.Parallel()
	a := startFake(t, acknowledge)
	e := balanced(t, fmt.Sprintf(`{endpoints: %s}`, endpoints(a.address())))
	d := mustConnect(t, e.addr("mqtt"), nil, "one")
	e.hup()
	e.call("POST", "/api/v1/upstreams/emqx/endpoints/"+a.address()+"/drain?keep=true")
	e.configure("listeners: nonsense\n")
	e.hup()
	type list struct {
		Last   int `json:"last_id"`
		Events []struct {
			ID, Count   int
			Level, Text string
			Attributes  []struct{ Name, Value string }
		}
	}
	var all list
	eventually(t, func() string { // A reload is counted before its event is recorded.
		all = fetch[list](e, "/api/v1/events")
		var texts []string
		for _, event := range all.Events {
			texts = append(texts, event.Level+" "+event.Text)
		}
		if !containsAll(strings.Join(texts, "\n"), []string{"info reloaded", "info endpoint drained by hand", "error reload failed"}) {
			return fmt.Sprintf("the events are %q", texts)
		}
		return ""
	})
	// There may be newer events, because the edge looks for problems in the background and will find the failed reload.
	for _, event := range fetch[list](e, fmt.Sprintf("/api/v1/events?since=%d", all.Last)).Events {
		if event.ID <= all.Last {
			t.Errorf("since=%d returned an earlier event: %+v", all.Last, event)
		}
	}
	if newest := all.Events[len(all.Events)-1]; newest.ID != all.Last {
		t.Errorf("last_id is %d, but the newest event is %+v", all.Last, newest)
	}
	if status, body, _ := e.request("GET", "/api/v1/events?since=x", ""); status != 400 || !strings.Contains(body, "since") {
		t.Errorf("%d %s", status, body)
	}
	eventually(t, func() string {
		h := fetch[struct {
			Listeners []struct{ Active []*float64 }
			Upstreams []struct{ Connections []*float64 }
		}](e, "/api/v1/history")
		if len(h.Listeners) == 1 && len(h.Upstreams) == 1 {
			n := len(h.Listeners[0].Active)
			if active := h.Listeners[0].Active[n-1]; active != nil && *active == 1 && *h.Upstreams[0].Connections[n-1] == 1 {
				return ""
			}
		}
		return fmt.Sprintf("the history is %+v", h)
	})
	must.Succeed(t, d.ping())
}
