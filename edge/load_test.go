package edge

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testkey"
)

func TestHooksThatNoMessageCanBeForAreTold(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mqedge.yaml")
	const text = `listeners:
  hooks: {bind: "127.0.0.1:9000", protocol: grpc, upstream: "my hooks"}
upstreams:
  my hooks:
    endpoints: [{address: "10.0.0.1:9000"}]
    exhook:
      hooks:
        - {name: message.publish, topics: ["a/#/b", "a/+", "$SYS/#"]}
        - {name: client.connected, topics: [a]}
        - {name: message.publish}
        - {name: message.publis}
        - {topics: [a]}
        - name: message.dropped
          topics:
            - a/b
            - $share/group/a
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, problems := Load(file)
	if c != nil {
		t.Error("it is loaded all the same")
	}
	var got []string
	for _, p := range problems {
		p.File = "f"
		got = append(got, strings.ReplaceAll(p.String(), `f:`, ""))
	}
	want := []string{
		`8:44: upstreams."my hooks".exhook.hooks[0].topics[0]: "a/#/b": # can only be the last level`,
		`8:60: upstreams."my hooks".exhook.hooks[0].topics[2]: "$SYS/#" matches nothing: EMQX never calls hooks for messages under $SYS/`,
		`9:11: upstreams."my hooks".exhook.hooks[1]: only message hooks take topics: remove the topics of client.connected`,
		`10:11: upstreams."my hooks".exhook.hooks[2]: message.publish is listed twice: put all its topics into one entry`,
		`11:18: upstreams."my hooks".exhook.hooks[3].name: "message.publis" is not a hook: did you mean "message.publish"?`,
		`12:11: upstreams."my hooks".exhook.hooks[4].name: is missing: write the name of a hook, such as client.authenticate`,
		`16:15: upstreams."my hooks".exhook.hooks[5].topics[1]: "$share/group/a" is a shared subscription, but hooks match the topics of messages: remove the $share/GROUP/ or $queue/ prefix`,
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestLoadRefusesMoreAnnouncementsThanGossipCarries(t *testing.T) {
	file := filepath.Join(t.TempDir(), "agent.yaml")
	var text strings.Builder
	text.WriteString("gossip:\n  key_file: " + testkey.File(t) + "\n  announce:\n")
	for i := range gossip.MaxAnnouncements {
		fmt.Fprintf(&text, "    - {service: emqx, address: \":%d\"}\n", 10000+i)
	}
	must.Succeed(t, os.WriteFile(file, []byte(text.String()), 0o600))
	if _, problems := Load(file); problems.Err() != nil {
		t.Errorf("the maximum number of announcements is refused: %v", problems.Err())
	}

	text.WriteString("    - {service: emqx, address: \":1883\"}\n")
	must.Succeed(t, os.WriteFile(file, []byte(text.String()), 0o600))
	const want = "agent.yaml:3:3: gossip.announce: 4097 endpoints exceed the maximum of 4096 per host"
	if _, problems := Load(file); problems.Err() == nil || !strings.Contains(problems.Err().Error(), want) {
		t.Errorf("error for one more = %v, want %q", problems.Err(), want)
	}
}

// loadGossip loads an edge's file with these keys in its gossip section. The key file gossip.keys exists.
func loadGossip(t *testing.T, keys string) configs.Problems {
	dir := t.TempDir()
	key := base64.StdEncoding.EncodeToString(make([]byte, 32))
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "gossip.keys"), []byte(key), 0o600))
	text := "listeners: {mqtt: {bind: 127.0.0.1:1883, upstream: emqx}}\nupstreams: {emqx: {gossip: mqtt}}\ngossip: {" + keys + "}\n"
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "mqedge.yaml"), []byte(text), 0o600))
	_, problems := Load(filepath.Join(dir, "mqedge.yaml"))
	return problems
}

func TestLoadAcceptsGossipThatCanStartOnSomeHost(t *testing.T) {
	const allowed = "key_file: gossip.keys, allow: [10.1.0.0/24], "
	for name, keys := range map[string]string{
		"behind NAT":                  allowed + "bind: 172.17.0.2:7946, advertise: 10.1.0.1:17946",
		"behind NAT with a host name": allowed + "bind: 172.17.0.2:7946, advertise: edge1.example.com",
		"address from the routes":     allowed + "bind: 0.0.0.0:7946",
		"both families":               allowed + `bind: "[::]:7946"`,
		"IPv4 in IPv6 notation":       allowed + `advertise: "::ffff:10.1.0.1"`,
		"own address announced":       allowed + `announce: [{service: mqtt, address: ":1883"}]`,
		"IPv6 advertised":             `key_file: gossip.keys, allow: ["fd01::/64"], advertise: "fd01::1"`,
		"link-local range allowed":    `key_file: gossip.keys, allow: ["fe80::/64"], advertise: "fe80::1"`,
		"loopback":                    "key_file: gossip.keys, bind: 127.0.0.1:7946, announce: [{service: mqtt, address: 127.0.0.1:1884}]",
	} {
		if problems := loadGossip(t, keys); len(problems) > 0 {
			t.Errorf("%s: problems = %v, want none", name, problems)
		}
	}
}

func TestAnInvalidGossipValueCausesNoSecondError(t *testing.T) {
	for want, keys := range map[string]string{
		"gossip.allow[1]":  "key_file: gossip.keys, bind: 10.0.0.1:7946, allow: [10.1.0.0/24, 10.0.0.0/33]",
		"gossip.advertise": "key_file: gossip.keys, bind: 10.0.0.1:7946, allow: [10.1.0.0/24], advertise: 10.1.0.256",
		"gossip.bind":      `key_file: gossip.keys, bind: "fd01::1", allow: ["fd01::/64"]`,
		"gossip.key_file":  "bind: 127.0.0.1:7946",

		"gossip.announce[0].address": "key_file: gossip.keys, announce: [{service: mqtt, address: emqx:1883}]",
	} {
		if problems := loadGossip(t, keys); len(problems) != 1 || problems[0].Path != want {
			t.Errorf("%s: problems = %v, want only one for %s", keys, problems, want)
		}
	}
}
