package admin_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func findsOnAllEdges(t *testing.T, b *browser) {
	s := admintest.Busy()
	s.Clients[0].ClientID = "a&b"
	s.Devices.Add("a&b", device.End{
		Time: time.Now(), Address: netip.MustParseAddr("192.0.2.7"), By: mqtt.Broker,
		Disconnect: mqtt.Disconnect{Sender: mqtt.Broker, Code: mqtt.SessionTakenOver},
	})
	// The connection has the same number and listener on both edges.
	found := maintenance.Device{Connections: s.Clients[:1], History: s.Devices.Report("a&b", nil, time.Now())}
	s.Elsewhere = []admintest.DevicePart{{Edge: "far", State: maintenance.Complete, Found: &found}, {Edge: "<b>shy", State: maintenance.Protected}}
	p, _ := watch(t, b, s, screen(1440, 900, false))
	p.enter("#client-id", "a&b")
	p.says("Select “All edges” to search 2 other edges too.")
	p.until(`!/edge/i.test(document.querySelector("#found thead").innerText)`)

	p.click("#all-edges")
	p.says("2 connections. Searched on")
	p.says("<b>shy gave no data: it has admin.protect_reads")
	p.until(`["#found", "#device"].every((id) => document.querySelector(id + " tbody").rows[1].innerText.includes("far"))`)
	p.until(`document.querySelectorAll("#found tbody button").length === 1`)
	p.until(`document.querySelector("#client-search [name=address]").disabled`)
	p.picture("all-edges")
	p.do(screen(390, 844, true))
	p.until(`document.documentElement.scrollWidth <= 390`)
	p.picture("all-edges-phone")

	p.press("Clear")
	p.until(`!document.querySelector("#missing-edges").innerText && !document.querySelector("#client-search :disabled")`)
	p.clean()
}
