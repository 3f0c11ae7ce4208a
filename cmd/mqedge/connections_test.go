package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/admin/admintest"
)

func TestAMisspelledEndpointDoesNotLookEmpty(t *testing.T) {
	addr := admintest.Busy().Serve(t, admintest.Loopback, "")
	for endpoint, unknown := range map[string]bool{"node3": false, "10.0.0.13": false, "10.0.0.13:1883": false, "nod3": true} {
		var errs bytes.Buffer
		root := newRoot()
		root.SetOut(io.Discard)
		root.SetErr(&errs)
		root.SetArgs([]string{"connections", "--admin", addr, "--endpoint", endpoint})
		if err := root.Execute(); err != nil || strings.Contains(errs.String(), "There is no endpoint") != unknown {
			t.Errorf("%s: %v, %q", endpoint, err, &errs)
		}
	}
}
