package container

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

const candidatePollInterval = 20 * time.Millisecond

// ErrNobodyWaits means that this process is set up for a handover, but no container has asked to take over.
var ErrNobodyWaits = errors.New("no other container waits to take over")

var (
	errNoDirectory = errors.New("neither state_file nor STATE_DIRECTORY is set")
	errClosed      = errors.New("mqedge is shutting down")
)

// Registry knows the processes that wait to replace this one. Its methods may be called concurrently. A nil Registry is that of a process
// outside containers, for which nobody waits.
type Registry struct {
	self Process
	log  *slog.Logger

	mu      sync.Mutex
	server  *server
	failure error // It says why server is nil.
}

// NewRegistry returns a registry that does not listen yet. The caller must call [Registry.Close].
func NewRegistry(self Process, log *slog.Logger) *Registry {
	return &Registry{self: self, log: log, failure: errNoDirectory}
}

// Claim decides whether this process may serve. If another process serves with this identity (the same state file and a common address),
// this process must wait, using the returned [Waiter]. Otherwise Claim returns nil, and later processes wait for this one.
//
// A directory that cannot be used is no error, because many containers are never replaced in this way. [Registry.Newest] reports it.
func (r *Registry) Claim(id Identity) *Waiter {
	if r == nil {
		return nil
	}
	dir, hello, err := r.lockAndDescribe(id)
	if err != nil {
		r.setServer(nil, err)
		return nil
	}
	defer dir.unlock()
	if w := findServing(dir, hello, r.log); w != nil {
		return w
	}
	if id.FormerName != "" {
		former := hello
		former.Identity.StateFile = id.FormerName
		if w := findServing(dir, former, r.log); w != nil {
			return w
		}
	}
	r.setServer(serve(dir, hello, r.log))
	return nil
}

// Configure sets the identity of a process that serves. If the identity has changed, the waiting processes start over.
func (r *Registry) Configure(id Identity) {
	if r == nil {
		return
	}
	if s, err := r.current(); err == nil && s.ownHello.Identity.equal(id) {
		return
	}
	dir, hello, err := r.lockAndDescribe(id)
	if err != nil {
		r.setServer(nil, err)
		return
	}
	defer dir.unlock()
	r.setServer(serve(dir, hello, r.log))
}

// Close makes the waiting processes start over, and later ones no longer wait. A candidate that was launched is not affected.
func (r *Registry) Close() {
	if r != nil {
		r.setServer(nil, errClosed)
	}
}

// Waiting returns the processes that wait, the newest first.
func (r *Registry) Waiting() (all []Process) {
	for _, c := range r.candidates() {
		all = append(all, c.process)
	}
	return all
}

// AwaitCandidate returns when a process waits, or when ctx ends. It returns at once if no process can find this one.
func (r *Registry) AwaitCandidate(ctx context.Context) {
	for ctx.Err() == nil {
		if _, err := r.Newest(); !errors.Is(err, ErrNobodyWaits) {
			return
		}
		time.Sleep(candidatePollInterval)
	}
}

// Newest returns the waiting process that has started last. The error tells the operator how to provide one.
func (r *Registry) Newest() (*Candidate, error) {
	if all := r.candidates(); len(all) > 0 {
		return all[0], nil
	}
	s, err := r.current()
	switch {
	case r == nil:
		return nil, errors.New("start a new container instead")
	case errors.Is(err, errClosed):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("another container can take over only if both have a writable volume for the state file, but %w", err)
	}
	return nil, fmt.Errorf("%w: start one with the same user, configuration file and volume for %s, and see its log; "+
		"both need the same network namespace, as with --network host, so with -p the container can only be restarted",
		ErrNobodyWaits, filepath.Dir(s.ownHello.Identity.StateFile))
}

// candidates returns the processes that wait, the newest first.
func (r *Registry) candidates() []*Candidate {
	s, err := r.current()
	if err != nil {
		return nil
	}
	all := s.waiting()
	slices.SortFunc(all, func(a, b *Candidate) int { return b.process.Started.Compare(a.process.Started) })
	return all
}

// lockAndDescribe locks the directory of the state file, and returns this process's hello.
func (r *Registry) lockAndDescribe(id Identity) (dir directory, hello message, err error) {
	if id.StateFile == "" {
		return dir, hello, errNoDirectory
	}
	network, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		return dir, hello, err
	}
	dir, err = lockDirectory(filepath.Dir(id.StateFile))
	return dir, message{Kind: kindHello, Process: r.self, Network: network, Identity: id}, err
}

func (r *Registry) current() (*server, error) {
	if r == nil {
		return nil, errors.ErrUnsupported
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.server, r.failure
}

// setServer replaces the server by another one, or by the reason why there is none. A registry that is closed stays so.
func (r *Registry) setServer(next *server, failure error) {
	unused := next
	r.mu.Lock()
	if !errors.Is(r.failure, errClosed) {
		unused = r.server
		r.server, r.failure = next, failure
	}
	r.mu.Unlock()
	if unused != nil {
		unused.close()
	}
}
