package problems

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

func TestAnUnservedHookIsReportedWithItsHarmAndItsRemedy(t *testing.T) {
	for h, harm := range map[hook.Hook]string{
		hook.ClientAuthenticate: "refuse every login", hook.ClientAuthorize: "can be denied", hook.MessagePublish: "dropped",
	} {
		var f finder
		f.checkUnservedHooks(&admin.Upstream{Name: "hooks", ExHook: &exhook.Status{Unserved: []hook.Hook{h}}})
		if len(f.found) != 1 {
			t.Fatalf("problems for %v = %v, want one", h, f.found)
		}
		got := f.found[0].Message + "; " + f.found[0].Remedy
		for _, want := range []string{h.String(), harm, "remove it from exhook.hooks"} {
			if !strings.Contains(got, want) {
				t.Errorf("problem = %q, want it to contain %q", got, want)
			}
		}
	}
}
