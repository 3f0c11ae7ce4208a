package relay

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestOnlyAPeerThatNeitherTakesNorSendsIsStalled(t *testing.T) {
	const minute = 60_000
	for name, test := range map[string]struct {
		info unix.TCPInfo
		want time.Duration
	}{
		"vanished":               {unix.TCPInfo{Unacked: 1, Retransmits: 8, Last_ack_recv: minute, Last_data_recv: minute}, time.Minute},
		"hung":                   {unix.TCPInfo{Notsent_bytes: 1, Backoff: 8, Last_data_sent: minute, Last_data_recv: minute}, time.Minute},
		"idle":                   {unix.TCPInfo{Backoff: 8, Last_ack_recv: minute, Last_data_sent: minute, Last_data_recv: minute}, 0},
		"idle, and just sent to": {unix.TCPInfo{Unacked: 1, Last_ack_recv: minute, Last_data_recv: minute}, 0},
		"downloading silently":   {unix.TCPInfo{Unacked: 1, Backoff: 8, Last_data_recv: minute}, 0},
		"busy, but pinging":      {unix.TCPInfo{Notsent_bytes: 1, Backoff: 8, Last_data_sent: minute}, 0},
	} {
		if got := stallOf(&test.info); got != test.want {
			t.Errorf("%s: stalled for %v, want %v", name, got, test.want)
		}
	}
}

func TestAClientThatStillAcknowledgesKeepsItsDataAfterItsEndpointHasClosed(t *testing.T) {
	closed, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	must.Succeed(t, err)
	defer unix.Close(closed)
	var p loopPair
	p.options.linger = 1
	p.sides[client].backlog = &backlog{pending: []byte("firmware")}
	p.sides[upstream].fd = int32(closed)
	for name, test := range map[string]struct {
		info unix.TCPInfo
		ends bool
	}{
		"vanished":               {unix.TCPInfo{Unacked: 1, Last_ack_recv: 15_000}, true},
		"on a slow link":         {unix.TCPInfo{Unacked: 1, Last_ack_recv: 10_000}, false},
		"writing to its storage": {unix.TCPInfo{Notsent_bytes: 1, Probes: 1, Last_ack_recv: 60_000}, false},
	} {
		if got := p.isDeadAtBothEnds(&test.info); got != test.ends {
			t.Errorf("%s: the pair ends: %t, want %t", name, got, test.ends)
		}
	}
}
