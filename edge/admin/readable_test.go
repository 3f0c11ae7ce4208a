package admin_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/cdp"
)

// contrast lists all text that stands out less than 4.5:1 from what is behind it (WCAG 2.2, 1.4.3).
const contrast = `(() => {
  const canvas = document.createElement("canvas").getContext("2d", {willReadFrequently: true});
  const rgba = (colour) => {
    canvas.clearRect(0, 0, 1, 1);
    canvas.fillStyle = colour;
    canvas.fillRect(0, 0, 1, 1);
    const [r, g, b, a] = canvas.getImageData(0, 0, 1, 1).data;
    return [r, g, b, a / 255];
  };
  const over = (top, below) => top.slice(0, 3).map((v, i) => v * top[3] + below[i] * (1 - top[3]));
  const behind = (e) => e ? over(rgba(getComputedStyle(e).backgroundColor), behind(e.parentElement)) : [255, 255, 255];
  const luminance = (c) => {
    const [r, g, b] = c.map((v) => (v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  };
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), bad = new Set();
  let n = 0;
  while (texts.nextNode()) {
    const e = texts.currentNode.parentElement;
    if (!texts.currentNode.textContent.trim() || !e.checkVisibility() || e.closest(".unseen, .skip, script, noscript")) continue;
    n++;
    const back = behind(e), front = over(rgba(getComputedStyle(e).color), back);
    const [low, high] = [luminance(back), luminance(front)].sort((a, b) => a - b), ratio = (high + 0.05) / (low + 0.05);
    if (ratio < 4.5) bad.add(ratio.toFixed(2) + " " + e.tagName + "." + e.className + " " + e.textContent.slice(0, 40));
  }
  return JSON.stringify({n, bad: [...bad]});
})()`

// badFocus lists the elements that have no focus ring, or one that an element around them cuts off.
const badFocus = `[...document.querySelectorAll("button, a, input, select, [tabindex='0']")].filter((e) => {
  if (!e.checkVisibility() || e.disabled) return false;
  e.focus({focusVisible: true});
  e.scrollIntoView({block: "nearest", inline: "nearest"});
  const s = getComputedStyle(e), ring = parseFloat(s.outlineWidth) + parseFloat(s.outlineOffset) - 0.5, box = e.getBoundingClientRect();
  for (let around = e.parentElement; around; around = around.parentElement) {
    const r = around.getBoundingClientRect(), room = Math.min(box.left - r.left, r.right - box.right, box.top - r.top, r.bottom - box.bottom);
    if (getComputedStyle(around).overflowX !== "visible" && room < ring) return true;
  }
  return document.activeElement !== e || s.outlineStyle === "none" || parseFloat(s.outlineWidth) < 1;
}).map((e) => e.outerHTML.slice(0, 60)).join("\n")`

func canBeRead(t *testing.T, b *browser) {
	var backgrounds []string
	for _, colours := range []string{"light", "dark"} {
		s := withRoutesAndReconnects()
		s.NotServed[1].ClientID = "sensor-42" // these pictures are in the documentation
		p, _ := watch(t, b, s, screen(1440, 900, false), scheme(colours))
		p.press("▲ TLS 1.0: 1")
		p.says("1 connection on this edge")
		p.picture(colours)
		for _, dialog := range []string{"", "Drain 10.0.0.11:1883 of emqx", "Disconnect dev-7"} {
			if dialog != "" {
				p.press(dialog)
				value[bool](p, `document.querySelector("dialog .error").append("What went wrong"), true`)
			}
			var found struct {
				N   int
				Bad []string
			}
			if err := json.Unmarshal([]byte(value[string](p, contrast)), &found); err != nil {
				t.Fatal(err)
			}
			if found.N < 100 || len(found.Bad) > 0 {
				t.Errorf("%s %s: of %d texts these are too faint: %q", colours, dialog, found.N, found.Bad)
			}
			if dialog != "" {
				p.press("Cancel")
			}
		}
		backgrounds = append(backgrounds, value[string](p, "getComputedStyle(document.body).backgroundColor"))
		p.do(screen(360, 740, true))
		p.picture("phone-" + colours)
	}
	if backgrounds[0] == backgrounds[1] {
		t.Errorf("light and dark are both %s", backgrounds[0])
	}
}

func hasNames(t *testing.T, b *browser) {
	p, _ := watch(t, b, withRoutesAndReconnects(), screen(1440, 900, false))
	p.says("10.0.0.11:1883")
	roles := make(map[string]int)
	check := func() {
		t.Helper()
		command(p, accessibility.Enable, cdp.Empty{})
		for _, n := range command(p, accessibility.GetFullAXTree, accessibility.GetFullAXTreeParams{}).Nodes {
			if n.Ignored || n.Role == nil {
				continue
			}
			role, name := said(n.Role), ""
			if n.Name != nil {
				name = said(n.Name)
			}
			roles[role]++
			if name == "" && slices.Contains([]string{"button", "checkbox", "radio", "textbox", "searchbox", "link", "table", "image", "dialog", "region", "columnheader"}, role) {
				t.Errorf("a %s has no name", role)
			}
		}
	}
	check()
	for role, least := range map[string]int{"banner": 1, "main": 1, "contentinfo": 1, "region": 5, "table": 7, "columnheader": 30, "row": 20, "heading": 8, "status": 1} {
		if roles[role] < least {
			t.Errorf("%d of role %s, want at least %d: %v", roles[role], role, least, roles)
		}
	}
	p.press("▲ TLS 1.0: 1")
	for _, dialog := range []string{"Drain 10.0.0.11:1883 of emqx", "Disconnect dev-7", "Block a client…"} {
		p.press(dialog)
		check()
		p.press("Cancel")
	}
	if roles["dialog"] != 3 {
		t.Errorf("%d dialogs", roles["dialog"])
	}
	// Stacked rows are cells all the same, and what has the focus can be seen.
	p.do(screen(360, 740, true))
	clear(roles)
	check()
	if roles["columnheader"] < 20 || roles["cell"] < 40 {
		t.Errorf("on a telephone: %v", roles)
	}
	for _, width := range []int64{360, 1440} {
		p.do(screen(width, 740, width == 360))
		if bad := value[string](p, badFocus); bad != "" {
			t.Errorf("at %d pixels the focus ring is missing or cut off on %s", width, bad)
		}
	}
	p.clean()
}

func said(v *accessibility.Value) string {
	var s string
	_ = json.Unmarshal(v.Value, &s)
	return s
}
