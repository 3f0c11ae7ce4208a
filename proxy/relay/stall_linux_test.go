package relay

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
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
