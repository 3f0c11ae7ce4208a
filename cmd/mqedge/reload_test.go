package main

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
)

func TestAReloadOfTheSameConfigurationSaysThatGossipKeysWereRead(t *testing.T) {
	var out strings.Builder
	describeReload(&out, admin.Reload{Reloaded: true, Unchanged: true})
	if got := out.String(); !strings.Contains(got, "gossip keys were read again") || strings.Contains(got, "nothing has changed") {
		t.Errorf("the reload printed %q, want it to name the gossip keys, which may have changed", got)
	}
}
