package configs

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheReferenceFileIsTheDefaults(t *testing.T) {
	dir := t.TempDir()
	fixtures(t, dir)
	got, problems := parseText(dir, string(reference))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	want := Default()
	listener, tls := DefaultListener(), DefaultTLS()
	listener.Bind = []string{"0.0.0.0:8884"}
	listener.Upstream = "emqx"
	tls.Certificates = []Certificate{{CertFile: filepath.Join(dir, "certs/cert.pem"), KeyFile: filepath.Join(dir, "certs/key.pem")}}
	listener.TLS = &tls
	upstream, endpoint := DefaultUpstream(), DefaultEndpoint()
	endpoint.Address = "127.0.0.1:1883"
	upstream.Endpoints = []Endpoint{endpoint}
	want.Listeners = map[string]*Listener{"mqtts": &listener}
	want.Upstreams = map[string]*Upstream{"emqx": &upstream}
	if !reflect.DeepEqual(got, &want) {
		t.Errorf("got\n%swant\n%s", got.YAML(), want.YAML())
	}
}

// validFullReference is fullReference without the empty restrictions, which show the default but must not be written.
func validFullReference() string {
	keys := []string{"allow", "allow_file"}
	for _, f := range fieldsOf(reflect.TypeFor[Route]()) {
		if f.restricts() {
			keys = append(keys, f.key)
		}
	}
	emptyRestriction := regexp.MustCompile(`(?m)^ +(` + strings.Join(keys, "|") + `): (\[\]|"").*\n`)
	return emptyRestriction.ReplaceAllString(string(fullReference()), "")
}

func TestTheCommentedKeysOfTheReferenceFileAreTheDefaultsToo(t *testing.T) {
	dir := t.TempDir()
	fixtures(t, dir)
	cfg, problems := parseText(dir, validFullReference())
	for _, p := range problems {
		if wanted := p.Warning && strings.Contains(p.Message, "port 443 or 80"); !wanted {
			t.Fatal(p)
		}
	}
	acme := defaults[ACME]()
	acme.Names, acme.AcceptTerms = []string{"mqtt.example.com"}, true
	acme.ExternalAccount = cfg.Listeners["mqtts"].TLS.ACME.ExternalAccount
	if got := cfg.Listeners["mqtts"].TLS.ACME; !reflect.DeepEqual(got, &acme) || acme.ExternalAccount == nil {
		t.Errorf("acme is %+v", got)
	}
	proxy := DefaultProxyProtocol()
	proxy.Trust = cfg.Listeners["mqtts"].ProxyProtocol.Trust
	if got := cfg.Listeners["mqtts"].ProxyProtocol; !reflect.DeepEqual(got, &proxy) || len(proxy.Trust) != 1 {
		t.Errorf("proxy_protocol is %+v", got)
	}
	exhook := DefaultExHook()
	exhook.Hooks = cfg.Upstreams["hooks"].ExHook.Hooks
	if got := cfg.Upstreams["hooks"].ExHook; !reflect.DeepEqual(got, &exhook) || len(exhook.Hooks) != 1 {
		t.Errorf("exhook is %+v", got)
	}
	dns := DefaultDNS()
	dns.Name, dns.Port = "emqx.example.com", 1883
	if got := cfg.Upstreams["emqx"].DNS; !reflect.DeepEqual(got, &dns) {
		t.Errorf("dns is %+v", got)
	}
	gossip, announcement := DefaultGossip(), DefaultAnnouncement()
	announcement.Service, announcement.Address = "emqx", ":1883"
	gossip.KeyFile, gossip.Announce = filepath.Join(dir, "gossip.keys"), []Announcement{announcement}
	docker := DefaultDocker()
	gossip.Docker = &docker
	gossip.Join, gossip.Allow = cfg.Gossip.Join, cfg.Gossip.Allow // empty, or nil
	if got := cfg.Gossip; !reflect.DeepEqual(got, &gossip) || len(gossip.Join)+len(gossip.Allow) > 0 {
		t.Errorf("gossip is %+v", got)
	}
	if got := cfg.Upstreams["emqx"].TLS; !reflect.DeepEqual(got, new(DefaultUpstreamTLS())) {
		t.Errorf("tls is %+v", got)
	}
}

func TestTheReferenceFileHasEveryKeyWithAReason(t *testing.T) {
	found := descriptions()
	for _, path := range schemaPaths() {
		if found[path] == "" {
			t.Errorf("%s has no reason", path)
		}
	}
}

func TestTheReferenceFileNamesEveryVariableOfTheAccessLog(t *testing.T) {
	for _, name := range AccessLogVariables() {
		if !strings.Contains(string(reference), "$"+name) {
			t.Errorf("$%s is missing", name)
		}
	}
}

func TestEveryExampleLoads(t *testing.T) {
	files, err := filepath.Glob("examples/*.yaml")
	must.Succeed(t, err)
	if len(files) < 10 { // the pattern may be wrong
		t.Errorf("found %v", files)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			data, err := os.ReadFile(file)
			must.Succeed(t, err)
			dir := t.TempDir()
			fixtures(t, dir)
			_, problems := parseText(dir, string(data))
			for _, p := range problems {
				if wanted := file == "examples/nginx-replacement.yaml" && strings.Contains(p.Message, "TLS 1.0"); !wanted {
					t.Error(p)
				}
			}
		})
	}
}

func TestTheNginxReplacementKeepsTheLogFormat(t *testing.T) {
	dir := t.TempDir()
	fixtures(t, dir)
	data, err := os.ReadFile("examples/nginx-replacement.yaml")
	must.Succeed(t, err)
	cfg, problems := parseText(dir, string(data))
	must.Succeed(t, problems.Err())
	const nginx = `$proxy_protocol_addr - $remote_addr [$time_local] ` +
		`$protocol $status $bytes_sent $bytes_received ` +
		`$session_time "$upstream_addr" ` +
		`"$upstream_bytes_sent" "$upstream_bytes_received" "$upstream_connect_time"`
	if cfg.AccessLog.Format != nginx {
		t.Errorf("got  %s\nwant %s", cfg.AccessLog.Format, nginx)
	}
	if n := len(cfg.Upstreams["mqtt_broker"].Endpoints); n != 15 {
		t.Errorf("%d endpoints", n)
	}
}
