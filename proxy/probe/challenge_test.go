package probe_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestOnlyTwoReasonCodesRefuseAChallenge(t *testing.T) {
	for name, test := range map[string]struct {
		broker func(net.Conn)
		want   probe.ChallengeResult
	}{
		"success":                   {answer(0x20, 3, 0, 0, 0), probe.ChallengeAccepted},
		"bad user name or password": {answer(0x20, 3, 0, 0x86, 0), probe.ChallengeRefused},
		"not authorized":            {answer(0x20, 3, 0, 0x87, 0), probe.ChallengeRefused},
		"server busy":               {answer(0x20, 3, 0, 0x89, 0), probe.ChallengeUnanswered},
		"quota exceeded":            {answer(0x20, 3, 0, 0x97, 0), probe.ChallengeUnanswered},
		"evacuating":                {answer(0x20, 3, 0, 0x9c, 0), probe.ChallengeUnanswered},
		"at max_connections":        {reset, probe.ChallengeUnanswered},
		"banned":                    {answer(0x20, 3, 0, 0x8a, 0), probe.ChallengeUnsuitable},
		"bad authentication method": {answer(0x20, 3, 0, 0x8c, 0), probe.ChallengeUnsuitable},
		"only MQTT 3.1.1":           {answer(0x20, 2, 0, 1), probe.ChallengeUnsuitable},
		"another protocol":          {answer([]byte("HTTP/1.1 400 Bad Request\r\n\r\n")...), probe.ChallengeUnsuitable},
	} {
		if got := (probe.Challenge{ClientID: "edge"}).Send(within(t, patience), listen(t, test.broker)); got != test.want {
			t.Errorf("result of %s = %q, want %q", name, got, test.want)
		}
	}
}

func TestAChallengeThatTimesOutIsUnanswered(t *testing.T) {
	got := probe.Challenge{ClientID: "edge"}.Send(within(t, 50*time.Millisecond), listen(t, silent))
	if got != probe.ChallengeUnanswered {
		t.Errorf("result = %q, want %q", got, probe.ChallengeUnanswered)
	}
}

func TestEachChallengeHasNewCredentialsAndACleanSession(t *testing.T) {
	logins := make(chan packets.Packet, 2)
	node := must.Value(broker.Start(broker.Options{
		WebSocketAddr: "127.0.0.1:0",
		Authenticate: func(_ context.Context, connect packets.Packet, _ net.Addr) byte {
			logins <- connect
			return 0x87
		},
	}))(t)
	defer node.Close()
	used := make(map[string]bool)
	for addr, webSocket := range map[string]bool{node.Addr(): false, node.WebSocketAddr(): true} {
		challenge := probe.Challenge{ClientID: "mqedge-probe-edge", WebSocket: webSocket}
		if got := challenge.Send(within(t, patience), addr); got != probe.ChallengeRefused {
			t.Fatalf("result with WebSocket %v = %q, want %q", webSocket, got, probe.ChallengeRefused)
		}
		login := <-logins
		id := login.Connect.ClientIdentifier
		if login.ProtocolVersion != 5 || !login.Connect.Clean || !strings.HasPrefix(id, "mqedge-probe-edge-") {
			t.Errorf("login = MQTT %d, clean start %v, client id %q", login.ProtocolVersion, login.Connect.Clean, id)
		}
		for _, text := range []string{id, string(login.Connect.Username), string(login.Connect.Password)} {
			if text == "" || used[text] {
				t.Errorf("the client id, user name or password %q is empty or was used before", text)
			}
			used[text] = true
		}
	}
}
