package terminal

import (
	"context"
	"io"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/beat"
)

// TopOptions configure Top and TopOnce.
type TopOptions struct {
	Client   *admin.Client
	Out      io.Writer
	Interval time.Duration // The time between requests.
	Colour   bool

	// Only Top uses these. Keys delivers the input of a terminal in raw mode. Size is called before each frame, and Resized causes a redraw.
	Keys    <-chan []byte
	Size    func() (width, height int)
	Resized <-chan struct{}
}

// Escape sequences: enter the alternate screen, without cursor and line wrap, and leave it.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l"
	leaveScreen = "\x1b[?7h\x1b[?25h\x1b[?1049l"
	beginFrame  = "\x1b[?2026h\x1b[H" // Synchronized output: the terminal shows the whole frame at once, if it supports that.
	endFrame    = "\x1b[?2026l"
	eraseLine   = "\x1b[K" // It precedes the text, because after a full line it would erase the last column.
)

// Top runs the live view of `mqedge top` until the user quits or ctx ends, and restores the terminal except for raw mode. An error of the
// first request is returned; later errors are shown on the screen.
func Top(ctx context.Context, o TopOptions) error {
	t := &top{}
	settings := viewSettings{colour: o.Colour, showKeys: true, interval: o.Interval}
	results := make(chan *top, 1)
	var pending chan *top // Equal to results while a request is in flight, otherwise nil.
	ctx, cancel := context.WithCancel(ctx)
	defer func() { // Cancel a request in flight, so that quitting is quick.
		cancel()
		if pending != nil {
			<-pending
		}
	}()
	// The request updates a copy of the state, so that t can be drawn meanwhile.
	startRefresh := func(state top) {
		pending = results
		go func() {
			_ = state.refresh(ctx, o.Client) // The error is also in state.err.
			results <- &state
		}()
	}
	// Wait for the first response before switching screens.
	startRefresh(*t)
	for pending != nil {
		select {
		case key, open := <-o.Keys:
			if !open || !settings.handleKeys(key, 0) {
				return nil
			}
		case t = <-pending:
			pending = nil
		}
	}
	if t.err != nil {
		return t.err
	}
	if _, err := io.WriteString(o.Out, enterScreen); err != nil {
		return err
	}
	defer io.WriteString(o.Out, leaveScreen)
	refreshTimer := time.NewTimer(o.Interval)
	defer refreshTimer.Stop()
	clock := time.NewTicker(time.Second) // It updates the clock, and the time in "NO ANSWER for …".
	defer clock.Stop()
	for {
		maxScroll, err := draw(o, t, settings)
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case key, open := <-o.Keys:
			if !open || !settings.handleKeys(key, maxScroll) {
				return nil
			}
		case <-o.Resized:
		case <-clock.C:
		case <-refreshTimer.C:
			startRefresh(*t)
		case t = <-pending:
			pending = nil
			refreshTimer.Reset(o.Interval)
		}
	}
}

func draw(o TopOptions, t *top, settings viewSettings) (maxScroll int, err error) {
	settings.width, settings.height = o.Size()
	lines, maxScroll := t.screen(settings, time.Now())
	_, err = io.WriteString(o.Out, beginFrame+eraseLine+strings.Join(lines, "\r\n"+eraseLine)+endFrame)
	return maxScroll, err
}

// handleKeys applies the terminal's input, which may hold several keys. It returns false when the user quits.
func (v *viewSettings) handleKeys(keys []byte, maxScroll int) (keepRunning bool) {
	const page = 10
	v.scroll = min(v.scroll, maxScroll)
	for text := string(keys); text != ""; {
		known := false
		for key, move := range map[string]int{
			"\x1b[A": -1, "\x1b[B": 1, "\x1bOA": -1, "\x1bOB": 1, "\x1b[5~": -page, "\x1b[6~": page, "k": -1, "j": 1, " ": page,
			"\x1b[H": -maxScroll, "\x1b[F": maxScroll, "g": -maxScroll, "G": maxScroll,
		} {
			if rest, found := strings.CutPrefix(text, key); found {
				v.scroll = min(max(v.scroll+move, 0), maxScroll)
				text, known = rest, true
				break
			}
		}
		if known {
			continue
		}
		switch text[0] {
		case 'q', 'Q', 3, 4: // Ctrl-C, Ctrl-D
			return false
		case 's':
			v.order = (v.order + 1) % numOrders
		case 'r':
			v.reverse = !v.reverse
		case 'p':
			v.problemsOnly = !v.problemsOnly
		case 0x1b: // An unknown escape sequence. Drop the rest of the input.
			return true
		}
		text = text[1:]
	}
	return true
}

// TopOnce makes two requests, an interval apart, because rates need both, and writes one screen of that width.
func TopOnce(ctx context.Context, o TopOptions, width int) error {
	if width <= 0 {
		width = defaultWidth
	}
	t, err := refreshTwice(ctx, o)
	if err != nil {
		return err
	}
	lines, _ := t.screen(viewSettings{width: width, colour: o.Colour}, time.Now())
	_, err = io.WriteString(o.Out, strings.Join(lines, "\n")+"\n")
	return err
}

func refreshTwice(ctx context.Context, o TopOptions) (*top, error) {
	t := &top{}
	if err := t.refresh(ctx, o.Client); err != nil {
		return nil, err
	}
	if !beat.Sleep(ctx, o.Interval) {
		return nil, ctx.Err()
	}
	return t, t.refresh(ctx, o.Client)
}
