package grpcrelay

import "time"

// abuse counts a client's frames that cost CPU time but serve no call, so that a flood closes the connection. The counts restart every
// abuseWindow.
type abuse struct {
	since   int64
	resets  int
	useless int
	useful  int // frames that move a call forward, in either direction
}

const (
	abuseWindow = int64(10 * time.Second)
	// In each window, a client may send maxUselessFrames, plus uselessPerUseful for each useful frame. That allowance is for grpc-go, which
	// sends PING and WINDOW_UPDATE as data arrives.
	maxUselessFrames = 10000
	uselessPerUseful = 10
)

// countUselessFrame counts a frame that serves no call, such as PING, SETTINGS, empty DATA, WINDOW_UPDATE, or a frame on a closed stream.
func (cl *Client) countUselessFrame() error {
	a := &cl.abuse
	if a.useless++; a.useless > maxUselessFrames+uselessPerUseful*a.useful {
		return connError{codeEnhanceYourCalm, "too many frames that carry no request data"}
	}
	return nil
}

func (cl *Client) countReset() error {
	if cl.abuse.resets++; cl.abuse.resets > cl.group.o.MaxResets {
		return connError{codeEnhanceYourCalm, "too many streams were reset"}
	}
	return nil
}

// sweep runs about once a second, to check timeouts and restart the abuse counts.
func (cl *Client) sweep() {
	now := cl.group.now()
	switch {
	case cl.closed:
	case !cl.gotSettings && now-cl.openedAt > int64(settingsTimeout):
		cl.fail(connError{codeSettingsTimeout, "no connection preface and SETTINGS were received"})
	case cl.drain == drainGoAwaySent && now > cl.drainDeadline:
		cl.drain = drainClosing
		cl.drainStep()
	}
	if now-cl.abuse.since > abuseWindow {
		cl.abuse = abuse{since: now}
	}
}
