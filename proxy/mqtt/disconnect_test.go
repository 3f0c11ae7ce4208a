package mqtt

import "testing"

func TestTheCodeOfDisconnectIsFoundWhereverTheStreamIsCut(t *testing.T) {
	for stream, want := range map[string]Disconnect{
		"\xd0\x00\xe0\x02\x87\x00": {Broker, 0x87}, "\xe0\x01\x95": {Broker, 0x95}, "\xe0\x00": {Broker, 0}, "\x30\x03\xe0\x01\x87": {},
	} {
		for cut := range len(stream) {
			var f Follower
			f.FromServer([]byte(stream[:cut]))
			restored := RestoreFollower(f.Save())
			f.FromServer([]byte(stream[cut:]))
			if got := f.Disconnect(); got != want || !f.AtServerBoundary() {
				t.Errorf("%x cut at %d: got %+v, want %+v at a boundary", stream, cut, got, want)
			}
			if restored.FromServer([]byte(stream[cut:])); !restored.AtServerBoundary() {
				t.Errorf("%x: a follower that was saved at %d misses the boundary", stream, cut)
			}
		}
	}
}
