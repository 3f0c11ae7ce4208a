package terminal

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestTheClientFollowsAnUpgradeFromTheOldProcessToTheNewOne(t *testing.T) {
	before, next := &admintest.Scene{}, &admintest.Scene{}
	before.Now.Upgrade = &upgrade.Report{State: upgrade.Done, At: noon, Moved: 7} // an earlier one
	l := testport.Listen(t)
	addr := l.Addr().String()
	stop := before.Run(t, l, noon)
	var texts []string
	result, err := Upgrade(t.Context(), admin.NewClient(addr), nil, func(text string) {
		texts = append(texts, text)
		if len(texts) == 1 {
			before.Upgraded(upgrade.Report{State: upgrade.HandingOver, Connections: 9950, Moved: 4200})
			return
		}
		stop()
		l = testport.ListenAt(t, addr)
		next.Upgraded(upgrade.Report{State: upgrade.Done, Moved: 9950, Took: 1234 * time.Millisecond, Draining: 12})
		stop = next.Run(t, l, noon.Add(time.Hour))
	})
	stop()
	if want := "upgraded: 9,950 connections moved in 1.2s, 12 draining"; result.Text != want || err != nil {
		t.Errorf("%q, %v; want %q", result.Text, err, want)
	}
	if want := []string{"upgrading: the new process is starting", "moving connections: 4,200 of 9,950"}; !slices.Equal(texts, want) {
		t.Errorf("%q; want %q", texts, want)
	}
}

func TestTheClientFollowsAnUpgradeToAnotherAdminAddress(t *testing.T) {
	l, moved := testport.Listen(t), testport.Reserve(t)
	stop := new(admintest.Scene).Run(t, l, noon)
	result, err := Upgrade(t.Context(), admin.NewClient(l.Addr().String()), admin.NewClient(moved), func(string) {
		stop()
		next := &admintest.Scene{}
		next.Upgraded(upgrade.Report{State: upgrade.Done, Draining: 2})
		stop = next.Run(t, testport.ListenAt(t, moved), noon.Add(time.Hour))
	})
	stop()
	if want := "upgraded: 2 connections draining"; result.Text != want || err != nil {
		t.Errorf("%q, %v; want %q", result.Text, err, want)
	}
}

func TestAnotherEdgeAtTheNextAddressIsNotTakenForTheNewProcess(t *testing.T) {
	gone := admin.NewClient(testport.Reserve(t))
	for name, report := range map[string]*upgrade.Report{
		"it has just started":     nil,
		"it was upgraded earlier": {State: upgrade.Done, At: noon.Add(-time.Second)},
	} {
		other := &admintest.Scene{}
		other.Now.Upgrade = report
		addr := other.Serve(t, admintest.Loopback, "")
		if _, err := statusInUpgrade(t.Context(), gone, admin.NewClient(addr), admin.Status{Time: noon}); err == nil {
			t.Errorf("%s: its status was accepted", name)
		}
		if !isAddressInUse(t.Context(), addr) {
			t.Errorf("%s: its address counts as free", name)
		}
	}
}

func TestTheClientDoesNotTakeARestartForAnUpgrade(t *testing.T) {
	l := testport.Listen(t)
	defer new(admintest.Scene).Run(t, l, noon)()
	before := admin.Status{Version: admin.Version{Started: noon.Add(-time.Hour)}}
	result, err := awaitUpgrade(t.Context(), admin.NewClient(l.Addr().String()), nil, before, func(string) {})
	if err == nil || !strings.Contains(err.Error(), "was restarted") {
		t.Errorf("result = %q, %v; want an error that names the restart", result.Text, err)
	}
}

func TestTheClientNamesAnotherVersionThatHasTakenOver(t *testing.T) {
	next := &admintest.Scene{}
	next.Upgraded(upgrade.Report{State: upgrade.Done})
	l, err := net.Listen("tcp", admintest.Loopback)
	if err != nil {
		t.Fatal(err)
	}
	defer next.Run(t, l, noon)()
	before := admin.Status{Version: admin.Version{Version: "9.9.9"}}
	result, err := awaitUpgrade(t.Context(), admin.NewClient(l.Addr().String()), nil, before, func(string) {})
	if err != nil || result.Serving() != "mqedge 1.2.3 has replaced 9.9.9" {
		t.Errorf("%q, %v", result.Serving(), err)
	}
}

func TestWhyThereIsNoUpgradeReachesTheUser(t *testing.T) {
	refusing := &admintest.Scene{Refusal: errors.New("an upgrade is under way already")}
	addr := refusing.Serve(t, admintest.Loopback, "")
	fails := func(addr, want string, failing *admintest.Scene) {
		t.Helper()
		_, err := Upgrade(t.Context(), admin.NewClient(addr), nil, func(string) {
			failing.Upgraded(upgrade.Report{State: upgrade.Failed, Error: "a.yaml:1:2: wrong\na.yaml:3:4:\x1b[31m wrong"})
		})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
	fails(addr, "an upgrade is under way already", nil)
	fails(testport.Reserve(t), "connection refused: is mqedge running, and is this its admin.bind address?", nil)
	s := &admintest.Scene{}
	fails(s.Serve(t, admintest.Loopback, ""), "the upgrade failed: a.yaml:1:2: wrong\na.yaml:3:4:?[31m wrong", s)
}

func TestAnUpgradeIsShownForADayAndWhileConnectionsDrain(t *testing.T) {
	for _, test := range []struct {
		ago      time.Duration
		draining int
		want     string
	}{
		{23 * time.Hour, 0, "upgraded 23h0m ago: 1 connection moved in 5.0ms"},
		{25 * time.Hour, 0, ""},
		{25 * time.Hour, 1, "upgraded 1d1h ago: 1 connection moved in 5.0ms, 1 draining"},
	} {
		s := admin.Status{Time: noon, Upgrade: &upgrade.Report{State: upgrade.Done, At: noon.Add(-test.ago), Moved: 1, Took: 5 * time.Millisecond, Draining: test.draining}}
		got := ""
		if r := latestUpgrade(s); r != nil {
			got = upgradeText(r, s.Time)
		}
		if got != test.want {
			t.Errorf("%v ago, %d draining: %q, want %q", test.ago, test.draining, got, test.want)
		}
	}
}
