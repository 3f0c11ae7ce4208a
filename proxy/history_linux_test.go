package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func TestTheHistoryHasALiveMoveAndTheBrokersReasonOverEveryTransport(t *testing.T) {
	t.Parallel()
	eachLiveTransport(t, func(t *testing.T, l *liveRig) {
		s := *l.Listener.settings.Load()
		s.Devices = new(device.History)
		l.Listener.settings.Store(&s)
		l.completeMove(l.beginMove())
		packet := mqtt.AppendDisconnect(nil, mqtt.NotAuthorized)
		send(t, l.old, packet)
		l.expect(l.client, packet)
		hangUp(t, l.client, l.old)
		l.wantClosed(t, "client_closed")
		got := s.Devices.Report("device", nil, time.Time{}).Events
		if len(got) != 2 || !strings.Contains(got[0].Explanation, "Not authorized") || got[1].Kind != device.Moved {
			t.Errorf("history = %+v, want the broker's reason after a move", got)
		}
		if n := l.disconnects.snapshot()[mqtt.Disconnect{Sender: mqtt.Broker, Code: mqtt.NotAuthorized}]; n != 1 {
			t.Errorf("the code was counted %d times, want once", n)
		}
	})
}

func TestTheBrokersCloseFrameCountsEvenIfTheClientHangsUpFirst(t *testing.T) {
	t.Parallel()
	l := prepareLiveRig(t, liveTransport{webSocket: true})
	l.settings.Devices = new(device.History)
	l.use(newRig(t, l.settings, l.addrs...))
	l.connect(connects("device")["5"])
	broker, client := l.old.Conn.(*messageConn), l.client.(*messageConn)
	must.Succeed(t, broker.ws.WriteMessage(websocket.CloseMessage, nil))
	client.ws.ReadMessage() // This answers the close frame.
	hangUp(t, client.Conn, broker.Conn)
	l.wantClosed(t, "client_closed")
	if got := l.settings.Devices.Report("device", nil, time.Time{}).Events; len(got) != 1 || got[0].EndedBy != "broker" {
		t.Errorf("history = %+v, want one end by the broker", got)
	}
}

func TestTheHistoryMentionsMQTT3OnlyIfTheBrokerSpokeIt(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		version            string
		translate          bool
		fromNode, toClient []byte
		want               bool
	}{
		"MQTT 3":     {"3.1.1", false, connack, connack, true},
		"translated": {"3.1.1", true, newSession, connack, false},
		"MQTT 5":     {"5", false, newSession, newSession, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := prepareLiveRig(t, liveTransport{})
			l.settings.Devices = new(device.History)
			l.settings.Route.LiveMove = translate.Settings{Grace: 5, Translate: tt.translate, SessionExpiry: 7200}
			l.use(newRig(t, l.settings, l.addrs...))
			client := l.dial(t)
			send(t, client, connects("device")[tt.version])
			broker := l.accept()
			broker.readConnect(t)
			send(t, broker, tt.fromNode)
			l.expect(client, tt.toClient)
			send(t, client, pingreq)
			l.expect(broker, pingreq)
			broker.Close()
			receiveEnd(t, client)
			client.Close()
			l.wantClosed(t, "upstream_closed")
			got := l.settings.Devices.Report("device", nil, time.Time{}).Events
			if len(got) != 1 || strings.Contains(got[0].Explanation+got[0].Remedy, "MQTT 3") != tt.want {
				t.Errorf("history = %+v, want one end that mentions MQTT 3: %v", got, tt.want)
			}
		})
	}
}
