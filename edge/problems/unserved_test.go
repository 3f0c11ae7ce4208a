package problems

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

func TestAnUnservedHookIsReportedWithItsHarmAndItsRemedy(t *testing.T) {
	for _, c := range []struct {
		hook         hook.Hook
		listed       bool
		harm, remedy string
	}{
		{hook.ClientAuthenticate, true, "refuse every login", "remove it from exhook.hooks"},
		{hook.ClientAuthorize, true, "can be denied", "remove it from exhook.hooks"},
		{hook.MessagePublish, false, "dropped", "otherwise drain and restart"},
	} {
		var f finder
		unserved := exhook.UnservedHook{Hook: c.hook, Listed: c.listed, Nodes: []string{"emqx@a"}}
		f.unservedHooks(&admin.Upstream{Name: "hooks", ExHook: &exhook.Status{Unserved: []exhook.UnservedHook{unserved}}})
		if len(f.found) != 1 {
			t.Fatalf("problems for %v = %v, want one", c.hook, f.found)
		}
		got := f.found[0].Message + "; " + f.found[0].Remedy
		for _, want := range []string{c.hook.String(), c.harm, c.remedy} {
			if !strings.Contains(got, want) {
				t.Errorf("problem = %q, want it to contain %q", got, want)
			}
		}
	}
}
