package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestSinceLeavesOutEarlierEvents(t *testing.T) {
	scene := new(admintest.Scene)
	scene.Happened("info", "earlier")
	scene.Happened("info", "later")
	scene.List.Events[0].Time = time.Now().Add(-72 * time.Hour)
	addr, yesterday := scene.Serve(t, admintest.Loopback, ""), time.Now().Add(-24*time.Hour)
	for _, since := range []string{"1h", "3600", yesterday.Format(time.DateOnly), yesterday.Format(time.DateTime), yesterday.UTC().Format(time.RFC3339)} {
		var out bytes.Buffer
		root := newRoot()
		root.SetOut(&out)
		root.SetArgs([]string{"events", "--admin", addr, "--since", since})
		if err := root.Execute(); err != nil || strings.Contains(out.String(), "earlier") || !strings.Contains(out.String(), "later") {
			t.Errorf("--since %s: %v, %q", since, err, &out)
		}
	}
}

func TestATimeOfDayMeansItsLatestOccurrence(t *testing.T) {
	for _, text := range []string{"0:00", "23:59", "23:59:59"} {
		var since time.Time
		err := moment{&since}.Set(text)
		if ago := time.Since(since); err != nil || ago < 0 || ago > 26*time.Hour || !strings.Contains(since.Format(time.TimeOnly), text) {
			t.Errorf("%s is %v, %v", text, since, err)
		}
	}
}

func TestRefusedTakesTheSameTimesAsEvents(t *testing.T) {
	for _, text := range []string{"2h", time.Now().Add(-2 * time.Hour).Format(time.RFC3339)} {
		since := newRefused().Flags().Lookup("since").Value
		if err := since.Set(text); err != nil || !strings.HasPrefix(since.String(), "2h") {
			t.Errorf("%s is %v ago, %v", text, since, err)
		}
	}
}

func TestFollowWaitsForARestartAndPrintsALineOfJSONForEachEvent(t *testing.T) {
	addr := testport.Reserve(t)
	serve := func(event string) (stop func()) {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		scene := new(admintest.Scene)
		scene.Happened("info", event)
		return scene.Run(t, l, time.Now())
	}
	output, w := io.Pipe()
	lines := bufio.NewScanner(output)
	expectEvent := func(want string) {
		t.Helper()
		var e journal.Event
		if lines.Scan(); json.Unmarshal(lines.Bytes(), &e) != nil || e.Text != want {
			t.Errorf("got %q, want the event %q", lines.Text(), want)
		}
	}
	expectNote := func(want string) {
		t.Helper()
		if lines.Scan(); !strings.Contains(lines.Text(), want) {
			t.Errorf("got %q, want %q", lines.Text(), want)
		}
	}

	stop := serve("before")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	go func() {
		w.CloseWithError((&events{follow: true, asJSON: true, out: w, errs: w}).run(ctx, admin.NewClient(addr)))
	}()
	expectEvent("before")
	stop()
	expectNote("waiting for mqedge")
	defer serve("after")()
	expectNote("responds again")
	expectEvent("after")
	cancel()
	if lines.Scan() || lines.Err() != nil {
		t.Errorf("at the end: %q, %v", lines.Text(), lines.Err())
	}
}
