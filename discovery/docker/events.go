package docker

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/internal/beat"
)

const maxPending = 4096

// event is a line of the stream, with the fields that are used here.
type event struct {
	Type   string
	Action string
	Actor  struct {
		ID         string
		Attributes map[string]string
	}
}

// change combines the events of a container since it was last inspected.
type change struct {
	labelled   bool       // The container has mqedge.* labels.
	ended      string     // Why it does not run; "" if unknown.
	impairment Impairment // "" if unknown
	signal     string     // The latest signal that it received, or "".
}

// pendingChanges collects changes, so that reading the event stream never blocks. An Engine drops events that are not read.
type pendingChanges struct {
	wake chan struct{}

	mu       sync.Mutex
	changes  map[string]change
	overflow bool // Changes were dropped, so all containers must be inspected.
}

func newPending() *pendingChanges {
	return &pendingChanges{wake: make(chan struct{}, 1), changes: make(map[string]change)}
}

// takeAll returns the changes and removes them.
func (p *pendingChanges) takeAll() (changes map[string]change, overflow bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changes, overflow = p.changes, p.overflow
	p.changes, p.overflow = make(map[string]change), false
	return changes, overflow
}

// add records an event if it is relevant.
func (p *pendingChanges) add(ev event) {
	id, next, matters := ev.change()
	if !matters {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	before, known := p.changes[id]
	if !known && len(p.changes) >= maxPending {
		p.overflow = true
	} else {
		next.labelled = next.labelled || before.labelled
		if !ev.isStart() {
			next.ended, next.signal = cmp.Or(next.ended, before.ended), cmp.Or(next.signal, before.signal)
			next.impairment = cmp.Or(next.impairment, before.impairment)
		}
		p.changes[id] = next
	}
	beat.Wake(p.wake)
}

// isStart reports whether the container starts, which makes earlier events irrelevant.
func (ev event) isStart() bool { return ev.Type == "container" && ev.Action == "start" }

// change returns the id of the event's container, and what has changed. It accepts both Docker's and Podman's action names.
func (ev event) change() (id string, c change, matters bool) {
	if ev.Type == "network" {
		return ev.Actor.Attributes["container"], c, ev.Actor.Attributes["container"] != "" && (ev.Action == "connect" || ev.Action == "disconnect")
	}
	if ev.Type != "container" || ev.Actor.ID == "" {
		return "", c, false
	}
	c.labelled = labelled(ev.Actor.Attributes)
	action, detail, _ := strings.Cut(ev.Action, ":")
	switch action {
	case "die", "died", "stop":
		c.ended = "it has stopped"
	case "destroy", "remove":
		c.ended = "it was removed"
	case "pause":
		c.impairment = Paused
	case "health_status":
		if strings.TrimSpace(detail) == "unhealthy" {
			c.impairment = Unhealthy
		}
	case "kill":
		c.signal = ev.Actor.Attributes["signal"]
	case "start", "unpause", "rename":
	default:
		return "", c, false
	}
	return ev.Actor.ID, c, true
}

// stream is a connection that receives the Engine's events.
type stream struct{ body io.ReadCloser }

// events returns a stream of the events after this call.
func (e *engine) events(ctx context.Context) (*stream, error) {
	r, err := e.get(ctx, "/events", url.Values{"filters": {`{"type":["container","network"]}`}})
	if err != nil {
		return nil, err
	}
	return &stream{r.Body}, nil
}

func (s *stream) close() { s.body.Close() }

// read passes events to p until the stream ends.
func (s *stream) read(p *pendingChanges) error {
	lines := bufio.NewScanner(s.body)
	lines.Buffer(make([]byte, 0, 16<<10), maxEventSize)
	for lines.Scan() {
		var ev event
		if len(strings.TrimSpace(lines.Text())) == 0 {
			continue
		}
		if err := json.Unmarshal(lines.Bytes(), &ev); err != nil {
			return fmt.Errorf("cannot parse an event from the Docker Engine: %w", err)
		}
		p.add(ev)
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("%w: %w", errStreamEnded, err)
	}
	return errStreamEnded
}
