package main

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
)

func TestInitOpensListenersToOtherHostsOnlyIfAsked(t *testing.T) {
	const local, all = "127.0.0.1:", "0.0.0.0:"
	edges := []string{"10.0.0.1:7946"}
	for name, c := range map[string]struct {
		setup                     starter.Setup
		inContainer               bool
		tls, plain, dockerNetwork string
	}{
		"the default":               {starter.Setup{Bind: "8883"}, false, local + "8883", local, hostNetwork},
		"an empty address":          {starter.Setup{}, false, local + "8883", local, hostNetwork},
		"a port without a host":     {starter.Setup{Bind: ":8884"}, false, local + "8884", local, hostNetwork},
		"gossip":                    {starter.Setup{Bind: "8884", Edges: edges}, false, local + "8884", local, hostNetwork},
		"a named host":              {starter.Setup{Bind: "0.0.0.0"}, false, all + "8883", all, hostNetwork},
		"all addresses of IPv6":     {starter.Setup{Bind: "::"}, false, "[::]:8883", "[::]:", hostNetwork},
		"a certificate":             {starter.Setup{Bind: "8884", Cert: "own.pem"}, false, all + "8884", local, hostNetwork},
		"a container":               {starter.Setup{Bind: "8884"}, true, all + "8884", all, "-p 127.0.0.1:8884:8884"},
		"a container that gossips":  {starter.Setup{Bind: "8884", Edges: edges}, true, local + "8884", local, hostNetwork},
		"a container with --docker": {starter.Setup{Bind: "8884", Docker: true}, true, local + "8884", local, hostNetwork},
	} {
		s := c.setup
		chooseBind(&s, c.inContainer)
		if s.Bind != c.tls || !strings.HasPrefix(s.PlainBind(), c.plain) || edgeNetwork(s) != c.dockerNetwork {
			t.Errorf("%s: TLS is on %s and plain MQTT on %s, with %s; want %s, %s and %s",
				name, s.Bind, s.PlainBind(), edgeNetwork(s), c.tls, c.plain, c.dockerNetwork)
		}
	}
}
