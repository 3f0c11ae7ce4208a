package grpcrelay

import "time"

// floodCounter counts a client's frames that cost CPU time but serve no call, so that a flood closes the connection. The counts
// restart every abuseWindow.
type floodCounter struct {
	since          int64
	resets         int
	overheadFrames int
	callFrames     int // frames that move a call forward, in either direction
}

const (
	abuseWindow = int64(10 * time.Second)
	// In each window, a client may send maxOverheadFrames, plus overheadPerCallFrame for each of callFrames. That allowance is for grpc-go,
	// which sends PING and WINDOW_UPDATE as data arrives.
	maxOverheadFrames    = 10000
	overheadPerCallFrame = 10
)

// countOverheadFrame counts a frame that serves no call, such as PING, SETTINGS, empty DATA, WINDOW_UPDATE, or a frame on a closed stream.
func (cl *Client) countOverheadFrame() error {
	a := &cl.floodGuard
	if a.overheadFrames++; a.overheadFrames > maxOverheadFrames+overheadPerCallFrame*a.callFrames {
		return connError{codeEnhanceYourCalm, "too many frames that carry no request data"}
	}
	return nil
}

func (cl *Client) countReset() error {
	if cl.floodGuard.resets++; cl.floodGuard.resets > cl.group.options.MaxResets {
		return connError{codeEnhanceYourCalm, "too many streams were reset"}
	}
	return nil
}

// sweep runs about once a second, to check timeouts and restart the flood counts.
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
	if now-cl.floodGuard.since > abuseWindow {
		cl.floodGuard = floodCounter{since: now}
	}
}
