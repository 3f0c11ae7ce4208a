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
	Interval time.Duration // between requests
	Colour   bool

	// For Top, of a terminal in raw mode. Size is called before each drawing, and Resized causes one.
	Keys    <-chan []byte
	Size    func() (width, height int)
	Resized <-chan struct{}
}

// Escape sequences: enter the alternate screen, without cursor and line wrap, and leave it.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l"
	leaveScreen = "\x1b[?7h\x1b[?25h\x1b[?1049l"
	beginFrame  = "\x1b[?2026h\x1b[H" // shown at once by terminals that can
	endFrame    = "\x1b[?2026l"
	eraseLine   = "\x1b[K" // before the text: after a full line it would erase the last column
)

// Top draws on a terminal until the user quits or ctx ends, and restores the terminal except for raw mode. An error of the first
// request is returned; later ones are shown.
func Top(ctx context.Context, o TopOptions) error {
	t := &top{}
	l := look{colour: o.Colour, keys: true, every: o.Interval}
	asked := make(chan *top, 1) // the state after a request
	var asking chan *top
	ctx, cancel := context.WithCancel(ctx)
	defer func() { // quitting does not wait for an answer
		cancel()
		if asking != nil {
			<-asking
		}
	}()
	ask := func(now top) {
		asking = asked
		go func() {
			_ = now.ask(ctx, o.Client) // now.err has the error
			asked <- &now
		}()
	}
	for ask(*t); asking != nil; {
		select {
		case key, open := <-o.Keys:
			if !open || !l.press(key, 0) {
				return nil
			}
		case t = <-asking:
			asking = nil
		}
	}
	if t.err != nil {
		return t.err
	}
	if _, err := io.WriteString(o.Out, enterScreen); err != nil {
		return err
	}
	defer io.WriteString(o.Out, leaveScreen)
	next := time.NewTimer(o.Interval)
	defer next.Stop()
	clock := time.NewTicker(time.Second) // for how long there has been no answer
	defer clock.Stop()
	for {
		maxScroll, err := draw(o, t, l)
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case key, open := <-o.Keys:
			if !open || !l.press(key, maxScroll) {
				return nil
			}
		case <-o.Resized:
		case <-clock.C:
		case <-next.C:
			ask(*t)
		case t = <-asking:
			asking = nil
			next.Reset(o.Interval)
		}
	}
}

func draw(o TopOptions, t *top, l look) (maxScroll int, err error) {
	l.width, l.height = o.Size()
	lines, maxScroll := t.screen(l, time.Now())
	_, err = io.WriteString(o.Out, beginFrame+eraseLine+strings.Join(lines, "\r\n"+eraseLine)+endFrame)
	return maxScroll, err
}

// press handles keys, of which several may come at once. It returns false when the user quits.
func (l *look) press(keys []byte, maxScroll int) bool {
	const page = 10
	l.scroll = min(l.scroll, maxScroll)
	for text := string(keys); text != ""; {
		known := false
		for key, move := range map[string]int{
			"\x1b[A": -1, "\x1b[B": 1, "\x1bOA": -1, "\x1bOB": 1, "\x1b[5~": -page, "\x1b[6~": page, "k": -1, "j": 1, " ": page,
			"\x1b[H": -maxScroll, "\x1b[F": maxScroll, "g": -maxScroll, "G": maxScroll,
		} {
			if rest, found := strings.CutPrefix(text, key); found {
				l.scroll = min(max(l.scroll+move, 0), maxScroll)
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
			l.order = (l.order + 1) % orders
		case 'r':
			l.reverse = !l.reverse
		case 'p':
			l.problems = !l.problems
		case 0x1b: // an escape sequence without a meaning here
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
	t, err := askTwice(ctx, o)
	if err != nil {
		return err
	}
	lines, _ := t.screen(look{width: width, colour: o.Colour}, time.Now())
	_, err = io.WriteString(o.Out, strings.Join(lines, "\n")+"\n")
	return err
}

func askTwice(ctx context.Context, o TopOptions) (*top, error) {
	t := &top{}
	if err := t.ask(ctx, o.Client); err != nil {
		return nil, err
	}
	if !beat.Sleep(ctx, o.Interval) {
		return nil, ctx.Err()
	}
	return t, t.ask(ctx, o.Client)
}
