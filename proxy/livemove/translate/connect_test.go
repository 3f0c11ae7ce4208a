package translate_test

import (
	"bufio"
	"bytes"
	"fmt"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
)

// login describes a client. Its will delay is -1 without a will.
type login struct {
	version           byte
	persistent        bool
	expiry, willDelay int
	change            func(*packets.Packet)
}

func (l login) packet(t *testing.T) []byte {
	pk := codec.New(packets.Connect, 0)
	pk.Properties = packets.Properties{SessionExpiryInterval: uint32(l.expiry), SessionExpiryIntervalFlag: l.expiry > 0}
	pk.Connect = packets.ConnectParams{
		ProtocolName: []byte("MQTT"), ClientIdentifier: "c", Clean: !l.persistent, Keepalive: 60,
		UsernameFlag: true, Username: []byte("user"), PasswordFlag: true, Password: []byte("secret"),
	}
	if p := &pk.Connect; l.willDelay >= 0 {
		p.WillFlag, p.WillTopic, p.WillPayload, p.WillProperties.WillDelayInterval = true, "will", []byte("gone"), uint32(l.willDelay)
	}
	if l.version == 3 {
		pk.Connect.ProtocolName = []byte("MQIsdp")
	}
	if l.change != nil {
		l.change(&pk)
	}
	var b bytes.Buffer
	must.Succeed(t, codec.Write(&b, l.version, pk))
	return b.Bytes()
}

func TestOnlyClientsThatNeedItAreChanged(t *testing.T) {
	grace, translating := translate.Settings{Grace: 2}, translate.Settings{Grace: 2, Translate: true}
	all := translate.Settings{Grace: 2, Translate: true, SessionExpiry: 7200}
	off := translate.Settings{Grace: 1, KeepZeroExpiry: true, Translate: true, SessionExpiry: 7200}
	anonymous := func(pk *packets.Packet) { pk.Connect.ClientIdentifier = "" }
	for name, c := range map[string]struct {
		settings  translate.Settings
		login     login
		webSocket bool
		want      string // The session expiry and the will delay, or "" if nothing is changed.
	}{
		"no settings":                    {translate.Settings{}, login{version: 5}, false, ""},
		"the default of MQTT 5":          {grace, login{version: 5}, false, "2 2"},
		"the same over WebSocket":        {grace, login{version: 5}, true, "2 2"},
		"only the expiry":                {grace, login{version: 5, expiry: 1, willDelay: 30}, false, "2 30"},
		"only the will":                  {grace, login{version: 5, persistent: true, expiry: 60}, false, "60 2"},
		"enough of both":                 {all, login{version: 5, expiry: 2, willDelay: 2}, false, ""},
		"enhanced authentication":        {all, login{version: 5, change: func(pk *packets.Packet) { pk.Properties.AuthenticationMethod = "x" }}, false, ""},
		"3.1.1 with only a grace":        {grace, login{version: 4}, false, ""},
		"3.1.1":                          {translating, login{version: 4}, false, "2 2"},
		"3.1.1 without a will":           {translating, login{version: 4, willDelay: -1}, false, "2 0"},
		"3.1.1 without an id":            {translating, login{version: 4, change: anonymous}, false, "2 2"},
		"3.1.1 over WebSocket":           {all, login{version: 4}, true, ""},
		"persistent, of unknown expiry":  {translating, login{version: 4, persistent: true}, false, ""},
		"persistent":                     {all, login{version: 4, persistent: true}, false, "7200 2"},
		"persistent, and moves as it is": {all, login{version: 4, persistent: true, willDelay: -1}, false, ""},
		"persistent without an id":       {all, login{version: 4, persistent: true, change: anonymous}, false, ""},
		"3.1":                            {translating, login{version: 3}, false, "2 2"},
		"3.1, persistent":                {all, login{version: 3, persistent: true, willDelay: -1}, false, "7200 0"},
		"3.1 without an id":              {all, login{version: 3, change: anonymous}, false, ""},
		"off, the default of MQTT 5":     {off, login{version: 5}, false, ""},
		"off, the same over WebSocket":   {off, login{version: 5}, true, ""},
		"off, resumed with expiry 0":     {off, login{version: 5, persistent: true}, false, ""},
		"off, persistent":                {off, login{version: 5, expiry: 60}, false, "60 1"},
		"off, persistent over WebSocket": {off, login{version: 5, expiry: 60}, true, "60 1"},
		"off, 3.1.1":                     {off, login{version: 4}, false, "0 1"},
		"off, 3.1 without a will":        {off, login{version: 3, willDelay: -1}, false, "0 0"},
		"off, 3.1.1 and persistent":      {off, login{version: 4, persistent: true}, false, "7200 1"},
		"a password without a user name": {all, login{version: 4, change: func(pk *packets.Packet) { pk.Connect.UsernameFlag = false }}, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			packet, translator := c.settings.Prepare(c.login.packet(t), c.webSocket)
			if (translator == nil) != (c.want == "") {
				t.Fatalf("got %q, want %q", packet, c.want)
			}
			if translator == nil {
				return
			}
			pk, err := codec.Read(bufio.NewReader(bytes.NewReader(packet)), 0)
			must.Succeed(t, err)
			p := pk.Connect
			if got := fmt.Sprint(pk.Properties.SessionExpiryInterval, p.WillProperties.WillDelayInterval); got != c.want || pk.ProtocolVersion != 5 ||
				p.Clean == c.login.persistent || string(p.Password) != "secret" || p.WillFlag && string(p.WillPayload) != "gone" {
				t.Errorf("got %s in %+v, want %s", got, pk, c.want)
			}
			if obstacle := takeover.Classify(packet, c.webSocket); obstacle != takeover.None {
				t.Errorf("the client still cannot move: %v", obstacle)
			}
		})
	}
}
