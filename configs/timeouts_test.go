package configs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// withKeys returns a file whose listener and upstream have these further keys.
func withKeys(listener, upstream string) []byte {
	return fmt.Appendf(nil, "listeners: {mqtt: {bind: '127.0.0.1:1883', upstream: emqx, %s}}\n"+
		"upstreams: {emqx: {endpoints: [{address: '127.0.0.1:1884'}], %s}}\n", listener, upstream)
}

// parseValid parses a file that must cause no warning, and that the schema must accept.
func parseValid(t *testing.T, text []byte) *Config {
	t.Helper()
	c, problems := Parse("test.yaml", text)
	if len(problems) > 0 {
		t.Fatalf("%s: %v", text, problems)
	}
	must.Succeed(t, againstSchema(t, text))
	return c
}

func TestDefaultTimeoutsAreNoShorterThanThoseOfNginx(t *testing.T) {
	l := DefaultListener()
	for key, c := range map[string]struct{ got, nginx time.Duration }{
		"proxy_protocol.timeout": {DefaultProxyProtocol().Timeout, 30 * time.Second},
		"handshake_timeout":      {l.HandshakeTimeout, time.Minute},
		"idle_timeout":           {l.IdleTimeout, 10 * time.Minute},
	} {
		if c.got < c.nginx {
			t.Errorf("%s is %v, and nginx waits for %v", key, c.got, c.nginx)
		}
	}
}

func TestUserTimeoutIsAutoUnlessADurationIsWritten(t *testing.T) {
	for _, c := range []struct {
		keys, printed string
		want          time.Duration
	}{
		{"", "auto", Auto},
		{"tcp: {keepalive: 2h}", "auto", Auto},
		{"tcp: {user_timeout: auto}", "auto", Auto},
		{`tcp: {user_timeout: "auto"}`, "auto", Auto},
		{"tcp: {user_timeout: 0s}", "0s", 0},
		{"tcp: {user_timeout: 1m}", "60s", time.Minute},
	} {
		t.Run(c.keys, func(t *testing.T) {
			written := parseValid(t, withKeys(c.keys, c.keys))
			for form, cfg := range map[string]*Config{
				"written": written, "printed": parseValid(t, written.YAML()), "short": parseValid(t, written.Short(nil)),
			} {
				if l, u := cfg.Listeners["mqtt"].TCP, cfg.Upstreams["emqx"].TCP; l.UserTimeout != c.want || u.UserTimeout != c.want {
					t.Errorf("%s: the listener has %v and the upstream %v, want %v", form, l.UserTimeout, u.UserTimeout, c.want)
				}
			}
			if strings.Count(string(written.YAML()), "user_timeout: "+c.printed+"\n") != 2 {
				t.Errorf("%s is not printed for both sides:\n%s", c.printed, written.YAML())
			}
			if short := string(written.Short(nil)); strings.Contains(short, "user_timeout") == (c.want == Auto) {
				t.Errorf("the short form must omit only auto:\n%s", short)
			}
		})
	}
}

func TestAWrongUserTimeoutIsRefusedWithAHintAtAuto(t *testing.T) {
	for _, value := range []string{"automatic", "60", "false"} {
		text := withKeys("tcp: {user_timeout: "+value+"}", "")
		_, problems := Parse("test.yaml", text)
		err := problems.Err()
		if err == nil || !strings.Contains(err.Error(), "auto is allowed") && !strings.Contains(err.Error(), "expected auto or") {
			t.Errorf("%s: %v", value, err)
		}
		if againstSchema(t, text) == nil {
			t.Errorf("the schema accepts %s", value)
		}
	}
}

func TestTemporaryRefusalsCloseUnlessConnackIsWritten(t *testing.T) {
	for keys, want := range map[string]string{
		"": "close", "mqtt: {temporary_refusals: close}": "close", "mqtt: {temporary_refusals: connack}": "connack",
	} {
		written := parseValid(t, withKeys(keys, ""))
		for _, cfg := range []*Config{written, parseValid(t, written.YAML())} {
			if got := cfg.Listeners["mqtt"].MQTT.TemporaryRefusals; got != want {
				t.Errorf("%q: got %s, want %s", keys, got, want)
			}
		}
	}
	if againstSchema(t, withKeys("mqtt: {temporary_refusals: reset}", "")) == nil {
		t.Error("the schema accepts an unknown word")
	}
}

func TestAWrittenConnackTimeoutIsToldFromTheDefault(t *testing.T) {
	for keys, want := range map[string]bool{"": false, "connack_timeout: 30s": true} {
		written := parseValid(t, withKeys("", keys))
		for _, cfg := range []*Config{written, parseValid(t, written.YAML()), parseValid(t, written.Short(nil))} {
			if got := cfg.Upstreams["emqx"].ConnackTimeoutWritten; got != want {
				t.Errorf("%q: got %v, want %v", keys, got, want)
			}
		}
	}
}
