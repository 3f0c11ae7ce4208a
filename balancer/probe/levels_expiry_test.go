package probe

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

func TestLevelsExpireAndAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Levels
		l.remember("old", mqtt.Level311, remember311)
		time.Sleep(remember311 + time.Second)
		if level := l.of("old"); level != 0 {
			t.Errorf("level %d is still remembered", level)
		}
		if l.remember("new", mqtt.Level5, remember5); len(l.known) != 1 {
			t.Errorf("the expired entry is kept: %v", l.known)
		}
	})
}
