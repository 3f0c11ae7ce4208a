package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestEveryCommandThatContactsAnEdgeTakesItsConfiguration(t *testing.T) {
	for _, cmd := range leaves(newRoot()) {
		contactsEdge := cmd.Flag("token-file") != nil
		if contactsEdge && cmd.Flags().ShorthandLookup("c") == nil {
			t.Errorf("%s lacks -c", cmd.Name())
		}
	}
}

func TestANamedConfigurationNeverLeadsToTheDefaultAddressByMistake(t *testing.T) {
	t.Chdir(t.TempDir())
	addressIn := func(file string) (string, error) {
		var f adminFlags
		f.add(new(cobra.Command))
		must.Succeed(t, f.cmd.Flags().Set("config", file))
		c, err := f.client()
		if err != nil {
			return "", err
		}
		return c.Addr(), nil
	}
	for config, want := range map[string]string{
		"":                               "contains no configuration",
		"admin: {bind: 127.0.0.1:9902":   "edge.yaml:",
		"admin: {bind: '${TEST_UNSET}'}": "TEST_UNSET is not set",
		"admn: {bind: 127.0.0.1:9902}":   "admn: unknown key",
		"services: {}":                   "edge.yaml:1:1",
		"admin: {bind: ''}":              "admin.bind is off",
		"admin: {bind: 127.0.0.1:0}":     "no fixed port",
		"admin: {bind: 192.0.2.1:9902}":  "not an address of this host",
	} {
		must.Succeed(t, os.WriteFile("edge.yaml", []byte(config), 0o600))
		if _, err := addressIn("edge.yaml"); !errors.Is(err, errNoAddress) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", config, err, want)
		}
	}
	for _, file := range []string{"missing.yaml", ".", ""} {
		if addr, err := addressIn(file); err == nil {
			t.Errorf("%q leads to %s", file, addr)
		}
	}
	must.Succeed(t, os.WriteFile("edge.yaml", []byte("log: {level: loud}"), 0o600))
	if addr, err := addressIn("edge.yaml"); addr != "127.0.0.1:9901" {
		t.Errorf("a file without an admin section leads to %q, %v", addr, err)
	}
}

func TestACommandSaysThatTheFileMayHaveChangedSinceTheLastReload(t *testing.T) {
	addr := startProtected(t)
	must.Succeed(t, os.WriteFile("next", []byte("another"), 0o600))
	for section, want := range map[string]string{
		"{bind: " + testport.Reserve(t) + "}":    "add --admin with the previous one",
		"{bind: " + addr + ", token_file: next}": "pass the previous file",
	} {
		must.Succeed(t, os.WriteFile("edge.yaml", []byte("admin: "+section), 0o600))
		if got := commandOutput("status -c edge.yaml"); !strings.Contains(got, want) {
			t.Errorf("%s: %s", section, got)
		}
	}
}

func TestReloadSaysIfTheEdgeReadsAnotherFileThanTheNamedOne(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"version": {"config_file": %q}, "attention": []}`, filepath.Join(dir, "own.yaml"))
	}))
	defer edge.Close()
	for _, file := range []string{"own.yaml", "copy.yaml"} {
		must.Succeed(t, os.WriteFile(file, []byte("admin: {bind: "+edge.Listener.Addr().String()+"}"), 0o600))
		got := commandOutput("reload -c " + file)
		if !strings.Contains(got, "reloaded") || strings.Contains(got, "note: the edge reads") != (file == "copy.yaml") {
			t.Errorf("%s: %s", file, got)
		}
	}
}
