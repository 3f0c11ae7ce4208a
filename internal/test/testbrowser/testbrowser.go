// Package testbrowser starts the system's Chromium for a test.
package testbrowser

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

// startTimeout replaces the library's 30 seconds, which a busy host exceeds. A browser that crashes is reported without this wait.
const startTimeout = 10 * time.Minute

// unusedFeatures would start a process for each page, and load the pages of Chromium's own user interface.
const unusedFeatures = "Translate,BackForwardCache,RenderDocument,SpareRendererForSitePerProcess,OriginKeyedProcessesByDefault," +
	"ProactivelySwapBrowsingInstance,WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI,PreloadTopChromeWebUI"

// Start runs a browser until the test ends, and returns the context of its tab. Without Chromium, [testneed.Program] ends the test.
func Start(t testing.TB, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(testneed.Program(t, "chromium", "chromium-browser", "google-chrome")),
		chromedp.UserDataDir(t.TempDir()),
		chromedp.StartTimeout(startTimeout),
		chromedp.NoSandbox, // The sandbox works neither for root nor without user namespaces, and the tests load only their own pages.
		chromedp.DisableGPU,
		chromedp.Flag("disable-software-rasterizer", true),
		chromedp.Flag("disable-features", unusedFeatures),
	}
	options = slices.Concat(chromedp.DefaultExecAllocatorOptions[:], options, more)
	allocator, endAllocator := chromedp.NewExecAllocator(context.Background(), options...)
	tab, endTab := chromedp.NewContext(allocator)
	t.Cleanup(func() {
		_ = chromedp.Cancel(tab) // Waits until the browser has exited.
		endTab()
		endAllocator()
	})
	if err := chromedp.Do(tab); err != nil {
		t.Fatalf("cannot start Chromium: %v", err)
	}
	return tab
}
