package e2e

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// stallableDisk is a directory in which a test can make each opening of a file hang, as on a network disk whose server is down.
type stallableDisk struct {
	t   *testing.T
	dir string
}

func newStallableDisk(t *testing.T) stallableDisk {
	d := stallableDisk{t, t.TempDir()}
	testneed.Feature(t, "fanotify", func() error {
		fd, err := d.holdOpens()
		if err != nil {
			return err
		}
		return unix.Close(fd)
	})
	return d
}

// holdOpens makes the kernel ask for permission before a file is opened. Nobody answers, until the descriptor is closed.
func (d stallableDisk) holdOpens() (fd int, err error) {
	if fd, err = unix.FanotifyInit(unix.FAN_CLASS_CONTENT|unix.FAN_CLOEXEC, unix.O_RDONLY); err != nil {
		return 0, err
	}
	if err = unix.FanotifyMark(fd, unix.FAN_MARK_ADD, unix.FAN_OPEN_PERM|unix.FAN_EVENT_ON_CHILD, unix.AT_FDCWD, d.dir); err != nil {
		unix.Close(fd)
	}
	return fd, err
}

// stall lasts until resume is called, or until the test ends.
func (d stallableDisk) stall() (resume func()) {
	fd := must.Value(d.holdOpens())(d.t)
	resume = sync.OnceFunc(func() { unix.Close(fd) })
	d.t.Cleanup(resume)
	return resume
}

func TestAStalledLogDiskHoldsUpNeitherReloadsNorTheStop(t *testing.T) {
	t.Parallel()
	disk := newStallableDisk(t)
	config := fmt.Sprintf(logged, disk.dir+"/access.log", "$mqtt_client_id", endpoints(startFake(t, acknowledge).address()))
	e := start(t, config)
	disk.stall()
	e.signal(syscall.SIGUSR1)
	e.reload(strings.Replace(config, "upstream: emqx", "upstream: emqx, idle_timeout: 900s", 1))
	e.wantOutput("reopen", 1, "the disk does not respond")
	e.wantOutput("reload", 0, "reloaded", "the access log could not be reopened", "the disk does not respond")
	e.signal(syscall.SIGTERM)
	expectExit(e, 0)
}

func TestLongAnUpgradeAndANewLogFormatSucceedWhileTheLogDiskStalls(t *testing.T) {
	t.Parallel()
	disk := newStallableDisk(t)
	log := disk.dir + "/access.log"
	config := fmt.Sprintf(logged, log, "$mqtt_client_id", endpoints(startFake(t, acknowledge).address()))
	e := startUpgradable(t, config)
	device := mustConnect(t, e.addr("mqtt"), nil, "device")
	resume := disk.stall()
	e.upgradeTo(mqedge)
	e.configure(strings.Replace(config, "$mqtt_client_id", "id=$mqtt_client_id", 1))
	e.wantOutput("reload", 0, "reloaded", "the access log could not be opened", "the disk does not respond")
	must.Succeed(t, device.ping())
	must.Succeed(t, mustConnect(t, e.addr("mqtt"), nil, "during").leave())
	resume()
	if got := awaitText(t, log); got != "id=during\n" {
		t.Errorf("after the stall the log has %q, want the line from during the stall", got)
	}
}

func TestLongAStalledStateDiskIsAProblemAndDoesNotHoldUpTheStop(t *testing.T) {
	t.Parallel()
	disk := newStallableDisk(t)
	file := disk.dir + "/records"
	e := start(t, reservedAdmin(t)+fmt.Sprintf(logged, "", "$status", endpoints(startFake(t, acknowledge).address()))+"state_file: "+file)
	awaitText(t, file)
	disk.stall()
	e.wantOutput("kick --username acme --for 1h --yes", 0, "blocked until", "the disk does not respond")
	e.awaitStatus("the state file", "the disk does not respond")
	e.wantOutput("stop", 0, "stopped")
	expectExit(e, 0)
}
