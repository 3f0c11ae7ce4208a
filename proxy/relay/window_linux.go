package relay

import (
	"time"

	"golang.org/x/sys/unix"
)

// TCP_USER_TIMEOUT also ends a connection whose peer is alive but keeps its receive window closed, as a device does while it writes
// firmware to flash. So a loop suspends the option for such a client, and restores it when the window opens or the client seems dead.

// maxLostProbes is how many window probes in a row a client may leave unanswered before it seems dead.
const maxLostProbes = 2

// windowWatch is what a loop knows of the receive window of a pair's client.
type windowWatch struct {
	suspended int32 // the user timeout in milliseconds while it is suspended, and otherwise 0
	queued    bool  // the kernel may still have bytes for the client
}

// watchWindow is called in each sweep. It takes one system call for a pair that has sent to its client since the previous sweep, and
// none for the others.
func (p *loopPair) watchWindow() {
	w := &p.window
	if !w.queued {
		return
	}
	fd := int(p.sides[client].fd)
	info, err := p.at().kernel.tcpInfo(fd)
	if err != nil {
		return // The next read or write reports what is wrong with the socket.
	}
	w.queued = info.Notsent_bytes > 0 || info.Unacked > 0 || p.sides[client].blocked()
	timeout := w.suspended
	closed := info.Notsent_bytes > 0 && info.Unacked == 0
	// If a client has closed its window on bytes that were under way, the kernel repeats those instead of sending probes.
	shrunk := info.Unacked > 0 && info.Snd_wnd == 0 && info.Backoff > 0
	if (closed || shrunk) && timeout == 0 {
		ms, _ := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) // 0 after an error, so nothing is suspended
		timeout = int32(ms)
	}
	// The silence of an MQTT client has its own limit. Other clients must send something now and then.
	heard := p.options.idle < 0 || p.clientSilence() < 2*time.Duration(timeout)*time.Millisecond
	responds := closed && info.Probes <= maxLostProbes || shrunk && info.Last_ack_recv < uint32(timeout)
	switch suspend := heard && responds; {
	case suspend && w.suspended != timeout:
		rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, 0)
		w.suspended = timeout
	case !suspend && w.suspended != 0:
		rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout))
		w.suspended = 0
	}
}
