package configs

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestHookServersBehindAnAllowListGetNoWarningOfStrangers(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "nodes.txt"), []byte("10.0.0.0/8\n"))
	for restriction, warns := range map[string]bool{"": true, "allow: [10.0.0.0/8]": false, "allow_file: nodes.txt": false} {
		_, problems := parseText(dir, `
upstreams: {hooks: {exhook: {}, endpoints: ["10.0.0.1:9000"]}}
listeners: {front: {bind: "0.0.0.0:9000", protocol: auto, routes: [{protocol: grpc, upstream: hooks}], `+restriction+`}}`)
		if got := fmt.Sprint(problems); problems.Err() != nil || strings.Contains(got, "can call the hook servers") != warns {
			t.Errorf("with %q, the problems are %s, want a warning: %t", restriction, got, warns)
		}
	}
}
