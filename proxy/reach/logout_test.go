package reach

import (
	"bytes"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

var (
	plainDisconnect      = []byte{0xe0, 0}
	discardingDisconnect = []byte{0xe0, 7, 0, 5, 0x11, 0, 0, 0, 0} // It sets the session expiry to 0.
)

// expectLogout checks the packet with which the next connection has ended.
func (e *scriptedEndpoint) expectLogout(t *testing.T, want []byte) {
	t.Helper()
	testwait.Until(t, "a DISCONNECT", func() bool { return len(e.logouts) > 0 })
	if got := <-e.logouts; !bytes.Equal(got, want) {
		t.Errorf("the endpoint got %x, want %x", got, want)
	}
}

// The session has the device's subscriptions and its queued messages.
func TestALogoutKeepsASessionThatWasPresent(t *testing.T) {
	presentWithOwnKeepAlive := []byte{0x20, 6, 1, 0, 3, 0x13, 0, 30}
	e := newScriptedEndpoint(t, presentWithOwnKeepAlive, accepted)
	e.expectLogin(t, true, 5, 4)
	e.expectLogout(t, plainDisconnect)
}

// Otherwise the device would be told that its session is present, and would not subscribe.
func TestALogoutDiscardsTheSessionThatItsLoginHasMade(t *testing.T) {
	e := newScriptedEndpoint(t, ownKeepAlive, accepted)
	e.expectLogin(t, true, 5, 4)
	e.expectLogout(t, discardingDisconnect)
}

func TestALiveMoveThatFindsNoSessionLogsOutInItsOwnVersion(t *testing.T) {
	t.Run("MQTT 5", func(t *testing.T) {
		e := newScriptedEndpoint(t, accepted5)
		l := e.login()
		l.Connect, l.Level, l.Takeover = l.Translated, mqtt.Level5, new(heldClient)
		runAndClose(l)
		e.expectLogout(t, discardingDisconnect)
	})
	t.Run("MQTT 3.1.1", func(t *testing.T) {
		e := newScriptedEndpoint(t, accepted)
		l := e.login()
		l.Takeover = new(heldClient)
		runAndClose(l)
		e.expectLogout(t, plainDisconnect)
	})
}
