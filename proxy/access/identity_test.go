package access

import (
	"errors"
	"testing"
)

func TestIdentityRules(t *testing.T) {
	type policy = Policy[string]
	needs, id, user := policy{NeedsIdentity: true}, policy{MatchClientID: true}, policy{MatchUsername: true}
	both, plain := policy{MatchClientID: true, MatchUsername: true}, NewPeer(socket(outsider))
	named, unnamed := peerAt(outsider, "7"), peerAt(outsider, "")
	for name, c := range map[string]struct {
		policy  policy
		peer    *Peer
		request Request
		want    error
	}{
		"no rule":                   {policy{}, unnamed, Request{Protocol: "mqtt"}, nil},
		"needed and there":          {needs, named, Request{Protocol: "tcp"}, nil},
		"needed and missing":        {needs, unnamed, Request{Protocol: "tcp"}, ErrNoIdentity},
		"a redirect needs none":     {needs, &plain, Request{Protocol: "http"}, nil},
		"equal client id":           {id, named, Request{Protocol: "mqtt", ClientID: "7", Username: "x"}, nil},
		"other client id":           {id, named, Request{Protocol: "mqtt_ws", ClientID: "8", Username: "7"}, ErrIdentityMismatch},
		"empty client id":           {id, named, Request{Protocol: "mqtt"}, ErrIdentityMismatch},
		"empty client id and name":  {id, unnamed, Request{Protocol: "mqtt"}, ErrNoIdentity},
		"equal user name":           {user, named, Request{Protocol: "mqtt", ClientID: "x", Username: "7"}, nil},
		"only one of both":          {both, named, Request{Protocol: "mqtt", ClientID: "7", Username: "8"}, ErrIdentityMismatch},
		"requests are not compared": {both, unnamed, Request{Protocol: "http"}, nil},
	} {
		if _, err := c.policy.Decide(c.peer, &c.request); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
