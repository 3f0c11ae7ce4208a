package admin_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/mqedge/mqedge/internal/test/testbrowser"
)

var screenshots = flag.String("screenshots", "", "a folder for pictures of the dashboard")

var noon = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

// patience bounds every wait for something that has to happen.
const patience = 30 * time.Second

// heldPolls runs before the scripts of each page. It holds back the timer of the dashboard's next request until [tab.until] waits for something,
// so that a test neither waits two seconds for a change, nor pays for drawing the page when nothing has changed. It also keeps requests from
// timing out on a busy host, after which the page would show a notice and disable its buttons.
const heldPolls = `if (window === top) {
  sessionStorage.clear(); // An earlier test may have had the same port.
  const { setTimeout: set, clearTimeout: clear } = window, id = -1;
  let held;
  AbortSignal.timeout = () => new AbortController().signal;
  window.setTimeout = (f, delay) => (delay === 2000 ? (held = f, id) : set(f, delay));
  window.clearTimeout = (timer) => (timer === id ? (held = null) : clear(timer));
  window.firePoll = () => { const f = held; held = null; f?.(); };
}`

// browser is a Chromium with one tab. The tests use it in turn, because a new tab costs more than most of them.
type browser struct {
	ctx context.Context

	mu       sync.Mutex
	asked    []string // the addresses that the current page has requested
	troubles []string // its exceptions, and what its console says
	offline  bool     // one of its requests has failed because an address of the host has changed
}

// startBrowser runs the system's Chromium until the test ends. On CI it has to be there.
func startBrowser(t *testing.T) *browser {
	t.Helper()
	ctx := testbrowser.Start(t, chromedp.Flag("host-resolver-rules", "MAP evil.example 127.0.0.1"))
	b := &browser{ctx: ctx}
	if err := chromedp.Listen(ctx, b.record); err != nil {
		t.Fatal(err)
	}
	p := &tab{b, t, ctx}
	command(p, network.Enable, network.EnableParams{})
	command(p, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: heldPolls})
	return b
}

func (b *browser) record(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch ev := event.(type) {
	case *page.EventFrameNavigated:
		if ev.Frame.ParentID == "" {
			b.asked, b.troubles, b.offline = nil, nil, false
		}
	case *network.EventRequestWillBeSent:
		b.asked = append(b.asked, ev.Request.URL)
	case *network.EventLoadingFailed:
		b.offline = b.offline || strings.Contains(ev.ErrorText, networkChanged)
	case *runtime.EventExceptionThrown:
		b.troubles = append(b.troubles, fmt.Sprintf("exception: %+v", ev.ExceptionDetails))
	case *runtime.EventConsoleAPICalled:
		b.troubles = append(b.troubles, fmt.Sprintf("console.%s %v", ev.Type, ev.Args))
	}
}

// tab is the browser while it shows a page for one test.
type tab struct {
	*browser
	t   *testing.T
	ctx context.Context
}

// open shows an address instead of the previous page, without what an earlier test has emulated.
func (b *browser) open(t *testing.T, address string, before ...chromedp.Action[chromedp.Void]) *tab {
	t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, 4*patience)
	t.Cleanup(cancel)
	p := &tab{b, t, ctx}
	command(p, accessibility.Disable, cdp.Empty{})
	command(p, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{})
	p.do(screen(800, 600, false), scheme("light"))
	p.do(before...)
	for { // The context ends it.
		err := chromedp.Do(ctx, chromedp.Navigate(address))
		if err == nil && !b.wasOffline() {
			return p
		}
		if err != nil && !strings.Contains(err.Error(), networkChanged) {
			t.Fatal(err)
		}
	}
}

// networkChanged is the error with which Chromium aborts all requests when the host gets or loses an address, as it does whenever a test
// of another package starts a container. A page whose scripts were aborted has to be loaded again.
const networkChanged = "ERR_NETWORK_CHANGED"

func (b *browser) wasOffline() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.offline
}

// command is one of the protocol.
func command[P, R any](p *tab, cmd cdp.Command[P, R], params P) R {
	p.t.Helper()
	r, err := chromedp.Call(p.ctx, cmd, params)
	if err != nil {
		p.t.Fatal(err)
	}
	return r
}

func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, actions...); err != nil {
		p.t.Fatal(err)
	}
}

// value evaluates an expression.
func value[T any](p *tab, expression string) T {
	p.t.Helper()
	v, err := chromedp.Run(p.ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		p.t.Fatalf("%v in %s", err, expression)
	}
	return v
}

// until waits until an expression is true. Meanwhile the page does not pause between its requests.
func (p *tab) until(expression string) {
	p.t.Helper()
	deadline := time.After(patience)
	again := time.NewTicker(20 * time.Millisecond)
	defer again.Stop()
	for {
		if value[bool](p, "Boolean("+expression+") || (firePoll(), false)") {
			return
		}
		select {
		case <-again.C:
		case <-deadline:
			p.t.Fatalf("after %v it is not true that %s; the page says:\n%s", patience, expression, value[string](p, "document.body.innerText.slice(0, 400) + '…' + document.body.innerText.slice(-1200)"))
		}
	}
}

// says waits until the page has a text that can be seen.
func (p *tab) says(text string) {
	p.t.Helper()
	p.until(fmt.Sprintf("document.body.innerText.includes(%q)", text))
}

// press clicks on the button with this accessible name.
func (p *tab) press(name string) {
	p.t.Helper()
	button := fmt.Sprintf(`[...document.querySelectorAll("button")].find((b) => (b.ariaLabel || b.textContent) === %q && b.checkVisibility() && !b.disabled)`, name)
	const focus = `((b) => b && (b.addEventListener("click", () => { window.pressed = true; }, {once: true}), b.focus(), true))`
	value[bool](p, "window.pressed = false")
	// On a busy host, a status that comes late disables the buttons for a moment, also between the focus and the key.
	for range 10 {
		p.until(focus + "(" + button + ")")
		p.do(chromedp.KeyEvent("\r")) // as from a keyboard
		if value[bool](p, "window.pressed") {
			return
		}
	}
	p.t.Fatalf("the button %q does not react to Enter", name)
}

// enter replaces the text of a field, and presses Enter.
func (p *tab) enter(selector, text string) {
	p.t.Helper()
	value[bool](p, fmt.Sprintf(`document.querySelector(%q).focus(), document.activeElement.select(), true`, selector))
	p.do(chromedp.KeyEvent(text + "\r"))
}

func (p *tab) click(selector string) {
	p.t.Helper()
	value[bool](p, fmt.Sprintf(`document.querySelector(%q).click(), true`, selector))
}

func (p *tab) clean() {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, trouble := range p.troubles {
		p.t.Error(trouble)
	}
}

// picture is for people to look at.
func (p *tab) picture(name string) {
	p.t.Helper()
	if *screenshots == "" {
		return
	}
	value[bool](p, "scrollTo(0, 0), true") // Otherwise the sticky header covers the middle of the page.
	png, err := chromedp.Run(p.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(*screenshots, name+".png"), png, 0o644); err != nil {
		p.t.Fatal(err)
	}
}

// screen is a display of that many CSS pixels.
func screen(width, height int64, phone bool) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width, Height: height, DeviceScaleFactor: 1, Mobile: phone})
		return err
	})
}

// scheme is dark or light.
func scheme(name string) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}}})
		return err
	})
}
