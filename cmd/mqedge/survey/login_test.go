package survey

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
)

func TestACLRulesHaveTheFormThatEveryEMQXAccepts(t *testing.T) {
	var rules []string
	say := func(format string, args ...any) {
		if line := strings.TrimSpace(fmt.Sprintf(format, args...)); strings.HasPrefix(line, "{") {
			rules = append(rules, line)
		}
	}
	sayRules(say, suggestedLogin, []Settings{{Delivery: Login{}.enabledCheck(starter.HookSafeTopic)}})
	want := []string{
		`{allow, {user, "mqedge"}, publish, ["mqedge/delivery/#", "$SYS/mqedge/#"]}.`,
		`{allow, {user, "mqedge"}, subscribe, ["mqedge/delivery/#", "$SYS/mqedge/#", "$SYS/brokers/+/clients/+/connected"]}.`,
		`{allow, {ipaddr, "127.0.0.1"}, publish, ["$SYS/mqedge/#"]}.`,
		`{allow, {ipaddr, "127.0.0.1"}, subscribe, ["$SYS/mqedge/#"]}.`,
	}
	if !slices.Equal(rules, want) {
		t.Errorf("rules = %q, want %q", rules, want)
	}
}
