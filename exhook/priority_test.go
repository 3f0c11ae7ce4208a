package exhook

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
)

func TestALateLoginDoesNotDemoteTheNextLoginOfItsDevice(t *testing.T) {
	const device, other balancer.Key = 1, 2
	for _, test := range []struct {
		name          string
		expired, next hook.Hook
		rotated       bool // The next call arrives after the memory has been rotated.
	}{
		{"authenticate", hook.ClientConnect, hook.ClientAuthenticate, false},
		{"connack", hook.ClientAuthenticate, hook.ClientConnack, false},
		{"connack after a tick", hook.ClientAuthenticate, hook.ClientConnack, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			var l lateLogins
			l.recordExpiry(device, test.expired)
			if test.rotated {
				l.tick(time.Now())
			}
			usual := priorityOf(test.next)
			if got := l.priorityOf(other, test.next, true); got != usual {
				t.Errorf("the login of another device has the priority %v, want %v", got, usual)
			}
			if got := l.priorityOf(device, test.next, true); got != priorityLateLogin {
				t.Errorf("the late login has the priority %v", got)
			}
			if got := l.priorityOf(device, test.next, true); got != usual {
				t.Errorf("the next login has the priority %v, want %v", got, usual)
			}
		})
	}
}
