package relay

import (
	"time"

	"golang.org/x/sys/unix"
)

// TCP_USER_TIMEOUT also ends a connection whose peer is alive but keeps its receive window closed, as a device does while it writes
// firmware to flash. So a loop suspends the option for such a client, and restores it when the window opens or the client seems dead.

// maxLostProbes is how many window probes in a row a client may leave unanswered before it seems dead.
const maxLostProbes = 2

// vanishedAfter is how long a client may acknowledge nothing once its endpoint has closed: three round trips of 5 s.
const vanishedAfter = 15 * time.Second

// windowWatch is what a loop knows of the receive window of a pair's client.
type windowWatch struct {
	suspended int32 // the user timeout in milliseconds while it is suspended, and otherwise 0
	queue     sendQueue
}

// watchWindow is called in each sweep. It takes one system call for a pair that has sent to its client since the previous sweep, and
// none for the others.
func (p *loopPair) watchWindow() {
	w := &p.window
	if !w.queue.hasBytes() {
		return
	}
	fd := int(p.sides[client].fd)
	info, err := p.at().kernel.tcpInfo(fd)
	if err != nil {
		return // The next read or write reports what is wrong with the socket.
	}
	if bytesWait(&info) || p.sides[client].blocked() {
		w.queue.setStall(stallOf(&info))
	} else {
		w.queue.clear()
	}
	if p.outlivesEndpoint(&info) {
		p.sideEnded(upstream)
		return
	}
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

// outlivesEndpoint reports whether the endpoint has closed a connection whose client has vanished. The loop would not read that end, because
// it comes after bytes that wait for the client. With half-close, the end of one direction says nothing about the other.
func (p *loopPair) outlivesEndpoint(ofClient *unix.TCPInfo) bool {
	halfCloses := p.options.linger == 0
	if halfCloses || p.sides[upstream].over || !p.sides[client].blocked() {
		return false
	}
	answerDue := ofClient.Unacked > 0 || ofClient.Probes > maxLostProbes
	silence := time.Duration(ofClient.Last_ack_recv) * time.Millisecond
	return answerDue && silence >= vanishedAfter && peerClosed(int(p.sides[upstream].fd))
}
