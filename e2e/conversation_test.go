package e2e

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	firstConversation  = flag.Uint64("conversation.seed", 1, "the seed of the first random conversation")
	conversationCount  = flag.Uint64("conversation.seeds", uint64(soakSize(6, 200)), "how many random conversations to play")
	conversationBroker = flag.String("conversation.broker", "", "the HOST:PORT of a broker that replaces the stand-in in conversations")
)

// Each conversation is played twice: directly with a broker, and through an edge that runs the file of `init --live-moves`. Its clients must
// observe the same, except for the differences in conversation_rules_test.go.
func TestLongSimulatedConversationsAreTheSameThroughTheFileOfInit(t *testing.T) {
	t.Parallel()
	for name, sessionExpiry := range map[string]time.Duration{"default": 0, "session-expiry": 2 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rig := startConversationRig(t, sessionExpiry)
			compare := func(name string, write func(*conversation)) {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					c := newConversation(sessionExpiry > 0)
					write(c)
					compareConversation(t, rig, c)
				})
			}
			for name, write := range fixedConversations {
				compare(name, write)
			}
			for i := range *conversationCount {
				seed := *firstConversation + i
				compare(fmt.Sprint("seed-", seed), func(c *conversation) { writeRandomConversation(c, seed) })
			}
		})
	}
}

// fixedConversations have once differed, so they do not depend on a seed.
var fixedConversations = map[string]func(*conversation){
	"restart-with-a-new-id": func(c *conversation) {
		kind := clientKind{version: 4, will: true}
		c.login("car", kind)
		c.leave("car", byClose)
		c.changeID("car")
		c.login("car", kind)
		c.subscribe(watcherName, "status/+", 1)
	},
	"persistent-after-clean": func(c *conversation) {
		c.login("car", clientKind{version: 4})
		c.returnAtOnce("car", byDisconnect, clientKind{version: 4, persistent: true})
	},
	"stopping-worker": func(c *conversation) {
		c.stopWorker(clientKind{version: 4}, byDisconnect, 1)
	},
	"lifetime-of-a-session": func(c *conversation) {
		c.login("car", clientKind{version: 4, persistent: true, will: true})
	},
	"session-present-in-3.1": func(c *conversation) {
		kind := clientKind{version: 3, persistent: true}
		c.login("car", kind)
		c.returnAtOnce("car", byDisconnect, kind)
	},
	"malformed-connects": writeMalformedConnects,
}

// compareConversation plays each step both ways. If the test fails, it prints the steps with what the direct clients have observed.
func compareConversation(t *testing.T, rig *conversationRig, c *conversation) {
	var played strings.Builder
	defer func() {
		if t.Failed() {
			t.Logf("the conversation, with what the direct clients observed:\n%s", &played)
		}
	}()
	direct, proxied := newPlayback(t, rig, "directly", rig.dialBroker), newPlayback(t, rig, "through mqedge", rig.dialEdge)
	for i, step := range c.steps {
		fmt.Fprintf(&played, "%d. %s\n", i+1, step.text)
		want := direct.play(step)
		played.WriteString(want.String())
		got := proxied.play(step)
		if slices.Equal(got, want) {
			continue
		}
		if step.rule != nil && step.rule.allows(want, got) {
			fmt.Fprintf(&played, "    (mqedge differs as %s says: %q)\n", step.rule.page, step.rule.quote)
			continue
		}
		t.Errorf("step %d differs: %s\ndirectly:\n%sthrough mqedge:\n%s", i+1, step.text, want, got)
	}
}
