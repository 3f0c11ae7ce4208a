package announce

import (
	"encoding/json"
	"testing"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// handed is the format that upgrades and rollbacks rely on.
const handed = `{"offers":[{"service":"emqx","address":"10.0.0.5:1883","health":2},{"service":"emqx","address":"10.0.0.6:1883","health":1,"run":"id one"}],` +
	`"containers":[{"ID":"id","Name":"a","Run":"one","Stopping":"0001-01-01T00:00:00Z","OnHost":false,"Offers":[` +
	`{"Service":"emqx","Addr":"10.0.0.6:1883","Weight":0,"SendProxy":"","Tags":null,` +
	`"Check":{"Type":"tcp","Addr":"","Path":"","Interval":0,"Timeout":0,"Rise":0,"Fall":0},"Note":""}],"Reason":"","Wrong":false,"Warnings":null}]}`

func TestTheNextProcessAnnouncesTheSameBeforeItHasChecked(t *testing.T) {
	var before Handover
	if err := json.Unmarshal([]byte(handed), &before); err != nil {
		t.Fatal(err)
	}
	checked := inFile("10.0.0.5:1883")
	checked.Check.Type = "tcp"
	agent, err := docker.New(docker.Options{Socket: "/not/asked"})
	if err != nil {
		t.Fatal(err)
	}
	config := configOf(newNode(t), checked)
	config.Docker = agent
	a := newAnnouncer(t, before)
	a.Configure(config)
	for i, want := range []gossip.Health{gossip.Down, gossip.Draining} {
		if got := a.Status().Announcements[i].State; got != want.String() {
			t.Errorf("announcement %d is %s, want %s", i, got, want)
		}
	}
	if next, err := json.Marshal(a.Handover()); err != nil || string(next) != handed {
		t.Errorf("%s, %v\nwant\n%s", next, err, handed)
	}
}
