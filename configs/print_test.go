package configs

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func TestThePrintedConfigLoadsAgainAsItWas(t *testing.T) {
	dir := t.TempDir()
	fixtures(t, dir)
	examples, err := filepath.Glob("examples/*.yaml")
	must.Succeed(t, err)
	texts := map[string]string{
		"reference": string(reference), "full reference": validFullReference(), "minimal": minimal,
		"odd": `
access_log: {path: "$${literal}/$x", format: '${status} "$reason" # '}
upstreams:
  "off": {connect_timeout: 1ms, endpoints: [{address: "[::1]:1883"}]}
  "true": {tries: 0, endpoints: [{address: "10.0.0.1:1883"}]}
  'a: b #"c" é ☃': {send_proxy: "off", endpoints: [{address: "10.0.0.1:1883"}]}
listeners:
  "5": {bind: ":1", upstream: "off", allow: ["fd00::/8", 10.0.0.1], mqtt: {max_connect_size: 1025}}
  ~x: {bind: ":2", upstream: "true", protocol: tcp, idle_timeout: 1h0m0.5s}
  y: {bind: ":3", upstream: 'a: b #"c" é ☃', protocol: tcp}
`,
	}
	for _, file := range examples {
		data, err := os.ReadFile(file)
		must.Succeed(t, err)
		texts[file] = string(data)
	}
	for name, text := range texts {
		t.Run(name, func(t *testing.T) {
			first, problems := parseText(dir, text)
			must.Succeed(t, problems.Err())
			second, again := parseText(dir, string(first.YAML()))
			if len(again) != len(problems) {
				t.Errorf("printed it has other problems: %v", again)
			}
			if !reflect.DeepEqual(first, second) {
				t.Errorf("printed as\n%s", first.YAML())
			}
			short := first.Short(map[string]string{"listeners": "a: comment", "upstreams": "# another"})
			third, again := parseText(dir, string(short))
			first.secretReferences = nil // Short writes the secrets themselves.
			if len(again) != len(problems) || !reflect.DeepEqual(first, third) {
				t.Errorf("in short it is\n%s\nwith %v", short, again)
			}
		})
	}
}

func TestThePublicConfigHidesPasswordsAndLeavesTheConfigAlone(t *testing.T) {
	cfg, problems := parseText(t.TempDir(), `
upstreams:
  emqx: {health: {active: {type: mqtt, username: monitor, password: hush}}, endpoints: [{address: "10.0.0.1:1883"}]}
  other: {health: {active: {type: emqx, authorization: Basic hush}}, endpoints: [{address: "10.0.0.2:1883"}]}
listeners: {mqtt: {bind: "0.0.0.0:1883", upstream: emqx}}
`)
	must.Succeed(t, problems.Err())
	if text := string(cfg.Public()); strings.Contains(text, "hush") || !strings.Contains(text, "password: (hidden)") || !strings.Contains(text, "monitor") {
		t.Errorf("others see\n%s", text)
	}
	if !strings.Contains(string(cfg.YAML()), "password: hush") {
		t.Error("the password is gone")
	}
}

func TestInShortThereIsOnlyWhatDiffersFromTheDefaults(t *testing.T) {
	dir := t.TempDir()
	fixtures(t, dir)
	cfg, problems := parseText(dir, `
access_log:
  path: /var/log/access.log
  format: '$remote_addr - [$time_local] $protocol $status $bytes_sent $bytes_received $session_time "$upstream_addr" $reason'
listeners:
  mqtts:
    bind: [0.0.0.0:8883, 0.0.0.0:8884]
    upstream: emqx
    idle_timeout: 20m
    tls: {certificates: [{cert_file: certs/cert.pem, key_file: certs/key.pem}], min_version: "1.2"}
  ws: {bind: 0.0.0.0:8083, upstream: emqx, protocol: mqtt_ws, max_connections: 0}
upstreams:
  emqx:
    tls: {}
    balance: hash
    endpoints: [{address: 10.0.0.1:1883, weight: 2}, {address: 10.0.0.2:1883}]
    health: {passive: {max_fails: 1}, active: {interval: 5s}}
`)
	must.Succeed(t, problems.Err())
	want := `access_log:
  path: /var/log/access.log
  format: >-
    $remote_addr - [$time_local] $protocol $status $bytes_sent $bytes_received $session_time
    "$upstream_addr" $reason

listeners:
  mqtts: # nginx.conf:7
    bind: [0.0.0.0:8883, 0.0.0.0:8884]
    upstream: emqx
    tls:
      certificates:
        - {cert_file: DIR/certs/cert.pem, key_file: DIR/certs/key.pem}
    idle_timeout: 1200s # in silence

  ws:
    bind: 0.0.0.0:8083
    protocol: mqtt_ws
    upstream: emqx

upstreams:
  emqx:
    balance: hash
    tls: {}
    endpoints:
      - {address: 10.0.0.1:1883, weight: 2}
      - {address: 10.0.0.2:1883} # the other
    health:
      passive: {max_fails: 1}
`
	got := cfg.Short(map[string]string{
		"listeners.mqtts": "nginx.conf:7", "listeners.mqtts.idle_timeout": "in silence", "upstreams.emqx.endpoints[1]": "the other",
	})
	if text := strings.ReplaceAll(string(got), dir, "DIR"); text != want {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
}

// FuzzParse looks for files that end the program, and for those that do not survive being printed.
func FuzzParse(f *testing.F) {
	f.Add(reference)
	f.Add([]byte(minimal))
	for _, pattern := range []string{"examples/*.yaml", "testdata/bad/*.yaml"} {
		files, err := filepath.Glob(pattern)
		must.Succeed(f, err)
		for _, file := range files {
			data, err := os.ReadFile(file)
			must.Succeed(f, err)
			f.Add(data)
		}
	}
	dir := f.TempDir()
	fixtures(f, dir)
	name := filepath.Join(dir, "fuzz.yaml")
	testfuzz.Fuzz(f, func(t *testing.T, data []byte) {
		cfg, problems := Parse(name, data)
		for _, p := range problems {
			if p.Line < 1 || p.Column < 1 || p.Message == "" || p.String() == "" {
				t.Errorf("a problem without a place or a message: %+v", p)
			}
		}
		if (cfg == nil) != (problems.Err() != nil) {
			t.Fatalf("config %v with error %v", cfg, problems.Err())
		}
		if cfg == nil {
			return
		}
		again, problems := Parse(name, cfg.YAML())
		if err := problems.Err(); err != nil || !reflect.DeepEqual(cfg, again) {
			t.Fatalf("printed as\n%s\nwith %v", cfg.YAML(), err)
		}
		cfg.secretReferences = nil // Short writes the secrets themselves.
		again, problems = Parse(name, cfg.Short(nil))
		if err := problems.Err(); err != nil || !reflect.DeepEqual(cfg, again) {
			t.Fatalf("in short it is\n%s\nwith %v", cfg.Short(nil), err)
		}
	})
}

func TestInShortALongListStandsOnlyOnce(t *testing.T) {
	cfg := Default()
	cfg.Upstreams = map[string]*Upstream{"emqx": new(DefaultUpstream())}
	cfg.Upstreams["emqx"].Endpoints = []Endpoint{DefaultEndpoint()}
	cfg.Upstreams["emqx"].Endpoints[0].Address = "10.0.0.1:1883"
	cfg.Listeners = map[string]*Listener{}
	var networks []netip.Prefix
	for i := range 100 {
		networks = append(networks, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(i), 0}), 24))
	}
	for i := range 4 {
		l := DefaultListener()
		l.Bind, l.Upstream, l.Allow, l.Deny = []string{fmt.Sprint("127.0.0.1:", 10000+i)}, "emqx", networks, networks[:i%2*50]
		cfg.Listeners[fmt.Sprint("l", i)] = &l
	}
	out := cfg.Short(nil)
	if n := bytes.Count(out, []byte("10.0.99.0/24")); n != 1 || !bytes.Contains(out, []byte("allow: &allow\n")) || !bytes.Contains(out, []byte("deny: *deny\n")) {
		t.Errorf("an item stands %d times in\n%s", n, out)
	}
	again, problems := Parse("mqedge.yaml", out)
	must.Succeed(t, problems.Err())
	if !bytes.Equal(again.YAML(), cfg.YAML()) {
		t.Error("the result means something else")
	}
}

func TestAStopIsGradualOnlyIfTheFileSaysSoAndPrintingKeepsThat(t *testing.T) {
	for keys, want := range map[string]bool{"": false, "deadline: 90s": false, "delay: 0s": false, "delay: 1s": true, "over: 30s": true} {
		text := minimal + "drain: {" + keys + "}"
		first, problems := parseText(t.TempDir(), text)
		must.Succeed(t, problems.Err())
		for _, form := range []string{text, string(first.YAML()), string(first.Short(nil))} {
			if cfg, _ := parseText(t.TempDir(), form); cfg.Drain.Gradual() != want {
				t.Errorf("Gradual is not %t for\n%s", want, form)
			}
		}
		if !strings.Contains(string(first.Public()), "  over: 30s") {
			t.Errorf("with %q, the API lacks drain.over", keys)
		}
	}
}
