package gossip

import (
	"strings"
	"testing"
	"time"
)

func TestAnObserverFollowsTheClusterWithoutBeingKnownToIt(t *testing.T) {
	keys := keyFile(t, key(1))
	holder := start(t, Options{Name: "edge", KeyFile: keys})
	agent := start(t, Options{Name: "agent", KeyFile: keys, Join: join(holder)})
	announce(t, agent, at("emqx", "127.0.0.1:1883")...)
	announce(t, holder, at("hooks", "10.0.0.8:9000")...)
	write(t, agent, drain("a", "1"), time.Hour)

	observer := start(t, Options{Name: "edge", KeyFile: keys, Bind: holder.Addr().String(), Join: join(agent), Observe: true})
	announce(t, observer, at("hooks", "10.0.0.9:9000")...)
	sees(t, observer, "emqx", "127.0.0.1:1883")
	sees(t, observer, "hooks", "10.0.0.8:9000", "10.0.0.9:9000")
	kind := drain("a", "1").Kind
	holds(t, observer, kind, applying(agent.Records(), kind, time.Now())...)

	holder.leave()
	announce(t, agent, at("emqx", "10.0.0.2:1883", "127.0.0.1:1883")...)
	sees(t, observer, "emqx", "10.0.0.2:1883", "127.0.0.1:1883")
	for _, m := range agent.Members() {
		if m.Name == observer.Name() {
			t.Error("the observer has become a member")
		}
	}
	if hooks := known(agent, "hooks"); strings.Contains(strings.Join(hooks, " "), "10.0.0.9") {
		t.Errorf("the observer's announcement has spread: %v", hooks)
	}
	observer.leave()
}
