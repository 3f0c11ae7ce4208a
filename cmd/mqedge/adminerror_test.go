package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/admin/admintest"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// startProtected enters a new directory, and returns an admin address that needs the file "token" for every request.
func startProtected(t *testing.T) string {
	t.Helper()
	t.Chdir(t.TempDir())
	must.Succeed(t, os.WriteFile("token", []byte("secret"), 0o600))
	must.Succeed(t, os.WriteFile("read", []byte("look"), 0o600))
	scene := admintest.Busy()
	scene.ProtectReads, scene.ReadTokenFile = true, "read"
	return scene.Serve(t, admintest.Loopback, "token")
}

func statusError(t *testing.T, addr string) error {
	t.Helper()
	_, err := admin.NewClient(addr).Status(t.Context())
	return err
}

// explained returns what a command with this configuration file says about an error.
func explained(file string, err error) string {
	var f adminFlags
	f.fromDefaultConfig(file)
	return f.origin.explain(err).Error()
}

func writeLocalConfig(t *testing.T, text string) {
	t.Helper()
	must.Succeed(t, os.WriteFile(localConfig, []byte(text), 0o600))
}

func TestAnUnreadableConfigurationIsNamedAsTheCause(t *testing.T) {
	foreign := httptest.NewServer(http.NotFoundHandler())
	defer foreign.Close()
	failures := []error{statusError(t, startProtected(t)), statusError(t, testport.Reserve(t)), statusError(t, foreign.Listener.Addr().String())}
	check := func(file, want string) {
		t.Helper()
		for _, err := range failures {
			if got := explained(file, err); !strings.Contains(got, want) || strings.Contains(got, "--token-file") {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
	for config, want := range map[string]string{
		"admin: {token_file: token}\nlog:\n  level: info\n format: json": "mqedge.yaml:4:",

		"":                                   "contains no configuration",
		"admin: {bind: '${TEST_UNSET}'}":     "TEST_UNSET is not set",
		"admin: {tokn_file: token}":          "admin.tokn_file: unknown key",
		"admn: {token_file: token}":          "admn: unknown key",
		"admin:\ntoken_file: token":          "mqedge.yaml:",
		"log:\n  admin: {token_file: token}": "log.admin: unknown key",
		"admin: {bind: 127.0.0.1:0}":         "no fixed port",
	} {
		writeLocalConfig(t, config)
		check(localConfig, want)
	}
	must.Succeed(t, syscall.Mkfifo("pipe", 0o600))
	check("pipe", "pipe is not a regular file")
	must.Succeed(t, os.Symlink("gone", "link"))
	check("link", "no such file")
}

func TestAnUnreadableTokenIsNamedOnlyWhereItIsTheCause(t *testing.T) {
	refused, unanswered := statusError(t, startProtected(t)), statusError(t, testport.Reserve(t))
	must.Succeed(t, syscall.Mkfifo("pipe", 0o600))
	must.Succeed(t, os.WriteFile("empty", nil, 0o600))
	for file, want := range map[string]string{
		"gone": "no such file", "pipe": "not a regular file", "empty": "is empty", "${TEST_UNSET}": "TEST_UNSET is not set",
	} {
		writeLocalConfig(t, "admin: {token_file: '"+file+"'}")
		if got := explained(localConfig, refused); !strings.Contains(got, want) || strings.Contains(got, "--token-file") {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
		if got := explained(localConfig, unanswered); got != unanswered.Error() {
			t.Errorf("%s: %s", file, got)
		}
		reload := errors.New("admin.token_file: a mistake\nlog.level: another mistake")
		if got := explained(localConfig, reload); !strings.HasPrefix(got, reload.Error()) {
			t.Errorf("%s: %s", file, got)
		}
	}
}

func TestMistakesInOtherSectionsAreNotBlamed(t *testing.T) {
	failures := []error{statusError(t, startProtected(t)), statusError(t, testport.Reserve(t))}
	writeLocalConfig(t, "listeners: {admin: {bind: '${TEST_UNSET}', upstrem: a}}")
	for _, err := range failures {
		if got := explained(localConfig, err); got != err.Error() {
			t.Error(got)
		}
	}
}

func TestEveryCommandNamesWhyItHasNoToken(t *testing.T) {
	writeLocalConfig(t, "admin: {bind: "+startProtected(t)+", token_file: '${TEST_UNSET}'}")
	must.Succeed(t, os.WriteFile("wrong", []byte("other"), 0o600))
	for _, line := range []string{
		"status", "status --check", "top", "top --json", "events --follow", "members", "connections", "refused", "reconnects",
		"kick device", "kick --username acme --yes", "drain n1 --wait", "drain n1 --dry-run", "enable n1", "rebalance emqx",
		"route mqtt next 10%", "reload", "reopen", "upgrade", "stop",
	} {
		if got := commandOutput(line); !strings.Contains(got, "TEST_UNSET is not set") || strings.Contains(got, "--token-file") {
			t.Errorf("%s: %s", line, got)
		}
		if got := commandOutput(line + " --token-file wrong"); strings.Contains(got, "TEST_UNSET") {
			t.Errorf("%s with a wrong token: %s", line, got)
		}
	}
}

func TestACommandThatSucceedsAtTheDefaultAddressSaysWhyItWentThere(t *testing.T) {
	t.Chdir(t.TempDir())
	for config, noted := range map[string]bool{"admin:\n\tbind: 127.0.0.1:9902": true, "log: {level: loud}": false} {
		writeLocalConfig(t, config)
		var out strings.Builder
		f := adminFlags{cmd: newRoot()}
		f.cmd.SetErr(&out)
		must.Succeed(t, f.runRequest(func(context.Context, *admin.Client) error { return nil }))
		if strings.Contains(out.String(), "mqedge.yaml:") != noted {
			t.Errorf("with %q, the command says %q", config, &out)
		}
	}
}

func TestAChangeWithTheReadTokenSaysWhyTheOtherWasNotUsed(t *testing.T) {
	c := admin.NewClient(startProtected(t))
	writeLocalConfig(t, "admin: {token_file: gone, read_token_file: read}")
	var f adminFlags
	_, c.Token = f.fromDefaultConfig(localConfig)
	must.Value(c.Status(t.Context()))(t)
	_, err := c.Reload(t.Context())
	if got := fmt.Sprint(f.origin.explain(err)); !strings.Contains(got, "can only read") || !strings.Contains(got, "no such file") {
		t.Errorf("got %q", got)
	}
}
