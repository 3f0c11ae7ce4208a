package limits

import (
	"math"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"

	"github.com/mqedge/mqedge/edge/cgroup"
)

func TestTheGoMemoryLimitFollowsTheControlGroups(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64)) // the test's own may be limited
	root := t.TempDir()
	group := cgroup.Memory{Limit: filepath.Join(root, "max"), Usage: filepath.Join(root, "current"), Stat: filepath.Join(root, "stat")}
	write := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(group.Limit, "1000000000000")
	write(group.Usage, "7")
	goLimit := func() int64 { return debug.SetMemoryLimit(-1) }

	off := &memoryLimits{groups: []cgroup.Memory{group}}
	if got := off.read(); len(got) != 1 || got[0].used != 7 || got[0].garbage > got[0].limit/20 {
		t.Errorf("%+v", got)
	}
	if got := goLimit(); got != math.MaxInt64 {
		t.Errorf("the Go memory limit is %d though it is not to be set", got)
	}
	b := &memoryLimits{groups: []cgroup.Memory{group}, setsGoLimit: true}
	b.read()
	if got := goLimit(); got != 900000000000 {
		t.Errorf("the Go memory limit is %d", got)
	}
	write(group.Usage, "500000000000") // sockets
	if b.read(); goLimit() > 401000000000 || goLimit() < 400000000000 {
		t.Errorf("the Go memory limit is %d while others use half", goLimit())
	}
	write(group.Limit, "max")
	if b.read(); goLimit() != math.MaxInt64 {
		t.Errorf("the Go memory limit is %d though the group has none any more", goLimit())
	}
	write(group.Limit, "1000000000000")
	b.read()
	b.close()
	if got := goLimit(); got != math.MaxInt64 {
		t.Errorf("the Go memory limit is %d afterwards", got)
	}
}

func TestGoIsLeftRoomForSomeGarbageHoweverMuchOthersUse(t *testing.T) {
	if got := goLimitFor(1600, 1590, 700, 200); got != 600 {
		t.Errorf("the Go memory limit is %d, want what is live and a sixteenth of the limit", got)
	}
}

func TestWhatCountsAgainstTheGoMemoryLimitIsMoreThanWhatIsNeeded(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // A collection in the background could reduce the garbage to nothing.
	debug.FreeOSMemory()
	used, garbage := goMemory()
	if used < 1<<20 || garbage > used {
		t.Errorf("%d used, %d of that garbage", used, garbage)
	}
	held := make([]byte, 64<<20)
	for i := range held {
		held[i] = 1
	}
	if more, garbage := goMemory(); more < used+60<<20 || garbage < 60<<20 {
		t.Errorf("%d used, and with 64 MiB more %d, of which %d may be garbage", used, more, garbage)
	}
	debug.FreeOSMemory()
	all, garbage := goMemory()
	if needed := (memory{used: all, garbage: garbage}).needed(); needed < 64<<20 {
		t.Errorf("%d are needed though 64 MiB are in use", needed)
	}
	held[0] = 2
}
