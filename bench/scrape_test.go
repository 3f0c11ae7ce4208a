//go:build linux

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnlyLoopsWithConnectionsAreInUse(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for loop, connections := range []int{7, 0, 1} {
			fmt.Fprintf(w, "mqedge_relay_connections{loop=\"%d\"} %d\n", loop, connections)
		}
	}))
	defer admin.Close()
	if inUse, all, err := countLoops(t.Context(), admin.Listener.Addr().String()); err != nil || inUse != 2 || all != 3 {
		t.Errorf("%d of %d loops (%v), want 2 of 3", inUse, all, err)
	}
}
