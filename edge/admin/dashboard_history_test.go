package admin_test

import (
	"slices"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"

	"github.com/mqedge/mqedge/edge/admin/admintest"
)

func showsHistory(t *testing.T, b *browser) {
	p, _ := watch(t, b, admintest.BusyAt(noon.Add(time.Minute)), screen(1440, 900, false))
	command(p, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"})
	const axis = `[...document.querySelector("#plots .axis").children].map((label) => label.textContent).join()`
	const newConnections = `document.querySelectorAll("#plots .figures")[1].textContent`
	p.until(axis + ` === "17:24,17:27,17:30"`)
	p.until(newConnections + ` === "128 served3.1 refused"`)

	p.press("24 hours")
	p.until(axis + ` === "00:00,06:00,12:00"`) // 18:00 is too near to the edge for a label.
	p.until(newConnections + `.endsWith("refusedpeak 640")`)
	p.until(`document.querySelector("#plots svg").ariaLabel.match(/^Client connections, last 24 hours.* minimum 1[12],\d+,/)`)
	p.picture("day")
	p.do(screen(390, 844, true))
	p.picture("day-phone")

	p.press("10 minutes")
	p.until(axis + ` === "17:24,17:27,17:30" && !` + newConnections + `.includes("peak")`)
	p.clean()
}

func showsTotalsOfNodes(t *testing.T, b *browser) {
	p, _ := watch(t, b, admintest.BusyAt(noon))
	command(p, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "UTC"})
	p.says("count since 2026-05-01 09:00:00")
	const row = `[...document.querySelectorAll("#pools tbody tr")].find((r) => r.textContent.startsWith("node4"))`
	got := value[[]string](p, `[...`+row+`.querySelectorAll("[data-label=Peak], [data-label='Time not up']")].flatMap((c) => [c.textContent, c.title])`)
	if want := []string{"16,233", "at 2026-05-04 07:00:00", "4 min 10 s", "counted since 2026-05-01 09:00:00"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	p.clean()
}
