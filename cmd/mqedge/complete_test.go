package main

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/edge/admin/admintest"
)

func TestNamesAreCompletedFromTheRunningProcess(t *testing.T) {
	s := admintest.Busy()
	s.NotServed[0].ClientID = "expired-1"
	s.Fight("twin", time.Now(), "192.0.2.1")
	dashboard := "http://" + s.Serve(t, admintest.Loopback, "") + "/" // --admin takes that, too
	for line, want := range map[string]string{
		"drain e": "emqx", "drain emqx node2": "node2", "drain hooks 10": "10.0.0.21:9000 10.0.0.22:9000",
		"drain --host 10.0.0.2": "10.0.0.21 10.0.0.22", "enable --host node4": "node4",
		"kick dev-799": "dev-799", "kick --undo ": "meter-113", "refused --client-id ": "expired-1",
		"connections --mqtt-version 3": "3.1 3.1.1", "reconnects --client-id ": "twin",
		"refused ": "expired-1", "connections dev-799": "dev-799", "reconnects ": "twin",
	} {
		words := strings.Split(line, " ")
		got := awaitCompletion(t, slices.Concat(words[:1], []string{"--admin", dashboard}, words[1:])...)
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", line, got, want)
		}
	}
}

func TestCompletionOffersOnlyIDsThatNoShellInterprets(t *testing.T) {
	s := admintest.Busy()
	entry := s.NotServed[0]
	s.NotServed = nil
	plain := []string{"00:1b:44", "[fd00::1]:1883", "tenant/dev-1@a.example", "zähler_2"}
	for _, id := range append([]string{
		"a$(b)", "a`b`", "a(b)", "a;b", "a|b", "a&b", "a>b", "a b", "a\tb", "a\nb", "a'b", `a"b`, "a’b", `a\b`, "a*", "a{b,c}", "a!b", "a#b", "~root", "=ls", "@a",
		"--admin=192.0.2.1:1", "a\x1b[2J", "a\u202eb", "a\xff", "[fd00::1%$(b)]:1", strings.Repeat("a", maxWord+1),
	}, plain...) {
		entry.ClientID = id
		s.NotServed = append(s.NotServed, entry, entry)
	}
	if got := awaitCompletion(t, "refused", "--admin", s.Serve(t, admintest.Loopback, ""), "--client-id", ""); !slices.Equal(got, plain) {
		t.Errorf("got %q, want %q", got, plain)
	}
}

// awaitCompletion tries again, because completion gives up soon, which may happen on a busy host.
func awaitCompletion(t *testing.T, args ...string) (words []string) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); words == nil && time.Now().Before(deadline); {
		words = completed(t, args)
	}
	return words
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
