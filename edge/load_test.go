package edge

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/test/must"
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
	text.WriteString("gossip:\n  bind: 127.0.0.1:7946\n  announce:\n")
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
