package upgrade

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
)

// Bounds for what a process accepts from its predecessor.
const (
	maxSockets = 4096
	maxState   = 256 << 20 // bytes
)

// firstInheritedFD follows the standard files.
const firstInheritedFD = 3

// parentInterval is the time between two checks whether the old process has ended.
const parentInterval = 100 * time.Millisecond

// Predecessor is the new process's handle on the old process. It is nil if no upgrade started this process. Released, Serve and
// Fail accept nil.
type Predecessor struct {
	State   []byte
	Sockets []*os.File
	// OtherContainer says that the old process cannot kill this one.
	OtherContainer bool

	parent      int // the process id of this process's parent at its start
	response    *os.File
	released    chan struct{}
	latestState []byte // It is set before released is closed.
}

// Inherit reads the state and the sockets of the old process; nil without an upgrade. Call it once, before any file is opened.
func Inherit() (*Predecessor, error) {
	text, found := os.LookupEnv(upgradeEnvVar)
	if !found {
		return nil, nil
	}
	os.Unsetenv(upgradeEnvVar)
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return nil, fmt.Errorf("the environment variable %s has the invalid value %q: mqedge sets it during upgrades, so do not set it yourself",
			upgradeEnvVar, text)
	}
	if n > maxSockets {
		err := fmt.Errorf("the running process has %s sockets, which exceeds the maximum of %s in an upgrade: "+
			"remove bind addresses and reload first, or restart mqedge instead", numtext.Grouped(n), numtext.Grouped(maxSockets))
		p := &Predecessor{response: os.NewFile(firstInheritedFD+responsePipe, "response pipe")}
		p.Fail(err) // Otherwise `mqedge upgrade` could only report that this process has exited.
		return nil, err
	}
	var files []*os.File
	for fd := firstInheritedFD; fd < firstInheritedFD+firstSocket+n; fd++ {
		closeOnExec(fd)
		files = append(files, os.NewFile(uintptr(fd), "inherited file "+strconv.Itoa(fd)))
	}
	return NewPredecessor(files)
}

// NewPredecessor takes ownership of the files that the old process has given to its [Launcher], and reads the state.
func NewPredecessor(files []*os.File) (p *Predecessor, err error) {
	if len(files) < firstSocket {
		return nil, fmt.Errorf("the previous process passed only %d files", len(files))
	}
	state := files[statePipe]
	p = &Predecessor{Sockets: files[firstSocket:], parent: os.Getppid(), response: files[responsePipe], released: make(chan struct{})}
	in := bufio.NewReader(state)
	if p.State, err = readState(in); err != nil {
		return p, fmt.Errorf("cannot read the state of the previous process: %w", err)
	}
	go func() {
		defer close(p.released)
		if latest, err := readState(in); err == nil { // An error means that the old process has sent none, or has ended meanwhile.
			p.latestState = latest
		}
		io.Copy(io.Discard, in) // until the old process closes it or ends
		state.Close()
	}()
	return p, nil
}

func readState(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return nil, err
	}
	size, err := strconv.Atoi(strings.TrimSpace(line))
	if err != nil || size < 0 || size > maxState {
		return nil, fmt.Errorf("invalid length %q", line)
	}
	state, err := io.ReadAll(io.LimitReader(in, int64(size)))
	if err == nil && len(state) < size {
		err = io.ErrUnexpectedEOF
	}
	return state, err
}

// Released is closed when the old process has released gossip, the admin address and the state files, or has ended.
func (p *Predecessor) Released() <-chan struct{} {
	if p == nil {
		released := make(chan struct{})
		close(released)
		return released
	}
	return p.released
}

// TakeLatestState returns the state that came with [Successor.Release], or nil. Call it once, after Released is closed. The Predecessor
// does not keep the state, which may contain secret keys.
func (p *Predecessor) TakeLatestState() []byte {
	state := p.latestState
	p.latestState = nil
	return state
}

// AwaitEnd returns when the old process has ended, or when ctx ends. It only notices the end if the old process is the parent of
// this one, which it is not under systemd.
func (p *Predecessor) AwaitEnd(ctx context.Context) {
	t := time.NewTicker(parentInterval)
	defer t.Stop()
	for os.Getppid() == p.parent {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// Serve tells the old process that this one serves.
func (p *Predecessor) Serve() { p.respond(responseServes) }

// Fail tells the old process why this one will not serve.
func (p *Predecessor) Fail(why error) { p.respond(responseFailed + strconv.Quote(why.Error())) }

func (p *Predecessor) respond(text string) {
	if p != nil && p.response != nil {
		fmt.Fprintln(p.response, text)
		p.response.Close()
		p.response = nil
	}
}
