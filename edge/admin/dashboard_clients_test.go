package admin_test

import (
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func handlesClients(t *testing.T, b *browser) {
	const odd = "a&b \xff" // neither a URL nor JSON has it as it is
	s := admintest.Busy()
	s.Clients[0].ClientID = odd
	p, _ := watch(t, b, s)
	p.press("▲ TLS 1.0: 1")
	p.says("1 connection on this edge")
	p.says("TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA")
	p.says("mqtt 3.1.1")

	p.press("Clear")
	p.enter("#client-search [name=address]", "198.51.100.0/30")
	p.says("4 connections on this edge")
	p.press("Clear")
	p.enter("#client-id", "dev-7")
	p.says("25 of 100 connections")
	p.press("Disconnect dev-7") // although it is not among the first 25
	p.press("Disconnect")
	p.until(`document.activeElement.textContent === "dev-7 was disconnected."`)

	p.enter("#client-id", "a&b")
	p.press(`Disconnect a&b \xff`)
	p.enter("[name=time]", "2h")
	p.says("is blocked until")
	p.press(`Unblock a&b \xff`)
	p.press("Unblock")
	p.until(`document.querySelectorAll("#blocked tbody tr").length === 1`)

	p.enter("#client-id", "absent+1")
	p.says("No matching client is connected")
	p.press("Block a client…")
	p.click("[value=local]")
	p.press("Block")
	p.until(`document.querySelector("#blocked").innerText.match(/absent\+1.*on this edge/s)`)
	s.Locked(func() { s.Blocks = append(s.Blocks, admin.Block{Username: "a&b", Until: time.Now().Add(time.Hour)}) })
	p.press("Unblock user name a&b")
	p.press("Unblock")
	p.says("The block of the user name a&b has ended.")
	want := []string{"kick dev-7", "block " + odd + " 2h0m0s", "unblock " + odd, "block local absent+1 1h0m0s", "unblock username=a%26b"}
	if got := s.Calls(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	p.clean()
}

func explainsRefusals(t *testing.T, b *browser) {
	s := admintest.Busy()
	s.NotServed[1].Username = "<i>\u202eadmin"
	s.NotServed[1].Node = "node9"
	p, _ := watch(t, b, s)
	p.says("node node9")
	p.says(`user <i>\u{202e}admin`)
	for _, text := range []string{"203.0.113.7 ×91", "certificate expired on", "Remedy: renew it", "server name mqtt.example.com", `\x1b[31m\xff at 2001:db8::77`} {
		p.says(text)
	}
	p.enter("#refused [name=address]", "dev-7")
	p.says("write an address or a network")
	p.enter("#refused [name=address]", "203.0.113.0/24")
	p.until(`document.querySelectorAll("#refused li").length === 2`)
	p.says("2 refused clients, from 2 addresses.")
	p.says("A listener's Refused column counts connections since the latest start or upgrade. This list survives upgrades")
	p.enter("#refused [name=client_id]", "nobody")
	p.says("No refused client matches. 2 refused clients failed before sending a client id.")
	p.clean()
}

func showsReconnects(t *testing.T, b *browser) {
	s := admintest.Busy()
	p, _ := watch(t, b, s)
	p.until(`document.querySelector("#reconnects").hidden`)
	s.LoopWithRandomIDs("192.0.2.99", time.Now())
	p.until(`!document.querySelector("#reconnects").hidden`)
	p.until(`document.querySelector("#reconnects").innerText.match(/192.0.2.99.*changing client ids.*user camera/s)`)
	s.Fight("<b>\x1b\xff", time.Now(), "192.0.2.1", "192.0.2.2")
	s.Fight("earlier", time.Now().Add(-20*time.Minute), "192.0.2.3")
	for _, text := range []string{
		"Frequent reconnects", `<b>\x1b\xff`, "192.0.2.1\n192.0.2.2", "Give each device its own id", "replaces its open connection (stopped)",
		"on node1, node2",
	} {
		p.says(text)
	}
	p.clean()
}

func showsDeviceHistory(t *testing.T, b *browser) {
	s := admintest.Busy()
	s.Devices.Add("a&b", device.End{Time: time.Now(), By: mqtt.Broker, Disconnect: mqtt.Disconnect{Sender: mqtt.Broker, Code: 0x95}})
	p, _ := watch(t, b, s)
	p.enter("#client-id", "a&b")
	p.says("ended by broker: DISCONNECT 0x95")
	p.says("raise mqtt.max_packet_size")
	p.enter("#client-id", "dev-7")
	p.says("No connection with exactly this id has ended")
	p.until(`document.querySelector("#found").innerText.match(/keepalive .*B in.*B out/s)`)
	p.clean()
}
