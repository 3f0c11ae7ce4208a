package hook

import (
	"strings"
	"testing"
)

func TestUnknownNamesOnlyHooksThatAServerLoses(t *testing.T) {
	for _, c := range []struct {
		version     Version
		names, want string
	}{
		{V2, "client.authenticate client.connected", ""},
		{V2, "client.auth client.connected client.auth", `"client.auth" (emqx.exhook.v2 has no such hook)`},
		{V3, "client.autorize", `"client.autorize" (emqx.exhook.v3 has no such hook: did you mean "client.authorize"?)`},
		{V2, "client.check_acl", `"client.check_acl" (emqx.exhook.v2 has no such hook: that version calls it "client.authorize")`},
		{V2, "client.check_acl client.authorize message.ingress", ""},
		{V1, "client.check_acl client.authorize", ""},
		{V2, "\x1b[2J", `"\x1b[2J" (emqx.exhook.v2 has no such hook)`},
	} {
		var specs []Spec
		for name := range strings.FieldsSeq(c.names) {
			specs = append(specs, Spec{Name: name})
		}
		if got := strings.Join(Unknown(c.version, specs), ", "); got != c.want {
			t.Errorf("Unknown(%v, %q) = %s, want %s", c.version, c.names, got, c.want)
		}
	}
}
