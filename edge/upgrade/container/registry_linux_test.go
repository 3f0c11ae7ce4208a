package container

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func newRegistry(t *testing.T) *Registry {
	r := NewRegistry(Process{Version: "test", Started: time.Now()}, slog.New(slog.DiscardHandler))
	t.Cleanup(r.Close)
	return r
}

// newIdentity returns one whose directory is too long for the address of a socket.
func newIdentity(t *testing.T) Identity {
	dir := filepath.Join(t.TempDir(), strings.Repeat("long", 30))
	must.Succeed(t, os.Mkdir(dir, 0o700))
	return Identity{StateFile: filepath.Join(dir, "edge.records"), Addresses: []string{":1883", ":8883"}}
}

func TestOnlyAProcessWithTheSameStateFileAndACommonAddressWaits(t *testing.T) {
	id := newIdentity(t)
	newRegistry(t).Claim(id)
	for name, test := range map[string]struct {
		id    Identity
		waits bool
	}{
		"a common address":   {Identity{StateFile: id.StateFile, Addresses: []string{":443", ":8883"}}, true},
		"other addresses":    {Identity{StateFile: id.StateFile, Addresses: []string{":7946"}}, false},
		"another state file": {Identity{StateFile: id.StateFile + "2", Addresses: id.Addresses}, false},
		"another directory":  {newIdentity(t), false},
		"no state file":      {Identity{StateFile: "", Addresses: id.Addresses}, false},
	} {
		if waits := newRegistry(t).Claim(test.id) != nil; waits != test.waits {
			t.Errorf("%s: waits is %t", name, waits)
		}
	}
}

func TestAContainerWaitsAlthoughTheKeyOfItsStateFileWasRemovedOrAdded(t *testing.T) {
	for _, isRollback := range []bool{false, true} {
		serving := newIdentity(t)
		starting := Identity{StateFile: serving.StateFile + "2", Addresses: serving.Addresses, FormerName: filepath.Base(serving.StateFile)}
		if isRollback {
			serving, starting = starting, serving
		}
		newRegistry(t).Claim(serving)
		if newRegistry(t).Claim(starting) == nil {
			t.Errorf("rollback %t: the new container does not wait", isRollback)
		}
	}
}

func TestAProcessThatIsStillStartingIsAwaitedOnlyIfItCanFindThisOne(t *testing.T) {
	id, old, next := newIdentity(t), newRegistry(t), newRegistry(t)
	old.AwaitCandidate(t.Context())
	old.Claim(id)
	waiter := make(chan *Waiter)
	go func() { waiter <- next.Claim(id) }()
	old.AwaitCandidate(t.Context())
	_, err := old.Newest()
	must.Succeed(t, err)
	<-waiter
}

func TestOneOfSeveralProcessesThatStartTogetherServes(t *testing.T) {
	id := newIdentity(t)
	var serving atomic.Int32
	var starting sync.WaitGroup
	for range 8 {
		starting.Go(func() {
			if newRegistry(t).Claim(id) == nil {
				serving.Add(1)
			}
		})
	}
	starting.Wait()
	if n := serving.Load(); n != 1 {
		t.Errorf("%d processes serve", n)
	}
}

func TestWaitersStartOverWhenTheServingProcessStopsOrLeavesItsAddresses(t *testing.T) {
	for name, change := range map[string]func(*Registry, Identity){
		"a stop": func(r *Registry, id Identity) {
			r.Close()
			r.Configure(id) // A reload may have been under way.
		},
		"a reload": func(r *Registry, id Identity) {
			r.Configure(Identity{StateFile: id.StateFile, Addresses: []string{":443"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			id, old := newIdentity(t), newRegistry(t)
			old.Claim(id)
			w := newRegistry(t).Claim(id)
			old.Configure(id)
			if n := len(old.Waiting()); n != 1 {
				t.Fatalf("%d processes wait after a reload without changes", n)
			}
			change(old, id)
			if p, err := w.Wait(nil); p != nil || err != nil {
				t.Fatal(p, err)
			}
			if newRegistry(t).Claim(id) != nil {
				t.Error("the next process waits")
			}
		})
	}
}

func TestAnAbandonedSuccessorIsToldToExitAndIsNotReleased(t *testing.T) {
	id, old := newIdentity(t), newRegistry(t)
	old.Claim(id)
	w := newRegistry(t).Claim(id)
	candidate, err := old.Newest()
	must.Succeed(t, err)
	sockets := slices.Repeat([]*os.File{os.Stderr}, filesPerMessage+1)
	successor, err := upgrade.Start(candidate, []byte("state"), sockets)
	must.Succeed(t, err)
	abandoned := make(chan struct{})
	p, err := w.Wait(func() { abandoned <- struct{}{} }) // It blocks, as in a container that is paused.
	must.Succeed(t, err)
	if string(p.State) != "state" || len(p.Sockets) != len(sockets) {
		t.Errorf("got the state %q and %d sockets", p.State, len(p.Sockets))
	}
	successor.Abandon()
	select {
	case <-p.Released():
		t.Error("both processes would write the state files")
	case <-time.After(100 * time.Millisecond):
	}
	<-abandoned
	<-successor.Ended()
}

func TestOnlyTheOwnerCanOpenTheSocket(t *testing.T) {
	r := newRegistry(t)
	r.Claim(newIdentity(t))
	info, err := os.Stat(r.server.socket.path)
	must.Succeed(t, err)
	if mode := info.Mode().Perm(); mode != 0o600 {
		t.Errorf("the mode is %o", mode)
	}
}

// asOtherUser calls f on a thread that has another user id.
func asOtherUser(f func() error) error {
	const otherUser, unchanged = 65532, ^uintptr(0)
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // The thread ends with this goroutine.
		if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, unchanged, otherUser, unchanged); errno != 0 {
			result <- errno
			return
		}
		err := f()
		unix.RawSyscall(unix.SYS_SETRESUID, unchanged, uintptr(os.Getuid()), unchanged)
		result <- err
	}()
	return <-result
}

func TestEvenRootGetsNoChannelToAnotherUser(t *testing.T) {
	testneed.Feature(t, "root", func() error { return asOtherUser(func() error { return nil }) })
	var l net.Listener
	must.Succeed(t, asOtherUser(func() (err error) {
		l, err = net.Listen("unix", "") // The kernel chooses a name, which has no mode.
		return err
	}))
	defer l.Close()
	if _, err := dial(l.Addr().String()); !errors.Is(err, os.ErrPermission) {
		t.Errorf("got %v", err)
	}
}
