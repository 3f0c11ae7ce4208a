package main

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/admin/admintest"
)

func TestNamesAreCompletedFromTheRunningProcess(t *testing.T) {
	s := admintest.Busy()
	s.NotServed[0].ClientID = "expired-1"
	dashboard := "http://" + s.Serve(t, admintest.Loopback, "") + "/" // --admin takes that, too
	for line, want := range map[string]string{
		"drain e": "emqx", "drain emqx node2": "node2", "drain hooks 10": "10.0.0.21:9000 10.0.0.22:9000",
		"drain --host 10.0.0.2": "10.0.0.21 10.0.0.22", "enable --host node4": "node4",
		"kick dev-799": "dev-799", "kick --undo ": "meter-113", "refused --client-id ": "expired-1",
		"connections --mqtt-version 3": "3.1 3.1.1",
	} {
		words := strings.Split(line, " ")
		var got []string
		// Completion gives up soon, which may happen on a busy host.
		for deadline := time.Now().Add(20 * time.Second); got == nil && time.Now().Before(deadline); {
			got = completed(t, slices.Concat(words[:1], []string{"--admin", dashboard}, words[1:]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", line, got, want)
		}
	}
}

func completed(t *testing.T, args []string) (words []string) {
	t.Helper()
	var out bytes.Buffer
	root := newRoot()
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(append([]string{cobra.ShellCompNoDescRequestCmd}, args...))
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	all := strings.Fields(out.String())
	return append(words, all[:len(all)-1]...) // the last one is for the shell
}
