package docker

import (
	"strings"
	"testing"
)

func TestAContainerTellsAsMuchOfItsNodeNameAsIsKnown(t *testing.T) {
	for name, test := range map[string]struct{ image, env, addresses, want string }{
		"full name":        {"emqx", "EMQX_NODE_NAME=a@n1 EMQX_NODE__NAME=b@n1 EMQX_NAME=c", "172.17.0.2", "a@n1"},
		"name and host":    {"emqx", "EMQX_NAME=a EMQX_HOST=10.0.0.5", "", "a@10.0.0.5"},
		"one network":      {"emqx", "", "172.17.0.2", "emqx@172.17.0.2"},
		"two networks":     {"emqx", "", "172.17.0.2 172.18.0.2", "emqx"},
		"host's network":   {"emqx", "EMQX_NAME=a", "", "a"},
		"EMQX 4":           {"emqx:4.4.19", "", "172.17.0.2", "0123abcd@172.17.0.2"},
		"another program":  {"nginx", "EMQX_HOST=10.0.0.5", "", ""},
		"unexpanded value": {"emqx", "EMQX_NODE_NAME=a@${IP}", "", ""},
		"too long":         {"emqx", "EMQX_HOST=" + strings.Repeat("h", 300), "", ""},
	} {
		k := knownContainer{details: emqx(test.image, strings.Fields(test.env)...)}
		k.details.Config.Hostname = "0123abcd"
		k.details.NetworkSettings.Networks = make(map[string]attachment)
		for address := range strings.FieldsSeq(test.addresses) {
			k.details.NetworkSettings.Networks[address] = attachment{IPAddress: address}
		}
		if got := k.container("id", hostAddress{}).EMQXName; got != test.want {
			t.Errorf("%s: EMQXName = %q, want %q", name, got, test.want)
		}
	}
}
