package upgrade

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
)

// The order of the files that the new process gets. The state pipe is also a signal: see [Successor.Release].
const (
	statePipe = iota
	responsePipe
	firstSocket
)

// The new process writes one of these lines to the response pipe. A quoted reason follows responseFailed.
const (
	responseServes = "serves"
	responseFailed = "failed: "
)

// ResponseTimeout is how long the old process waits for each step of a new process that serves. It is long, because giving up disconnects
// the clients which that process has by then, and a busy host can pause a healthy process. A process that has ended is noticed at once.
const ResponseTimeout = time.Minute

const (
	maxResponse = 16 << 10 // bytes
	unknownExit = "exit status unknown"
	// exitTimeout bounds the wait for a killed process, because a process in a paused container cannot exit.
	exitTimeout = 5 * time.Second
)

// Launcher provides the new process. Its String method names that process in the log.
type Launcher interface {
	// Launch passes copies of the files to the new process.
	Launch(files []*os.File) (Process, error)
	fmt.Stringer
}

// Process controls the new process.
type Process interface {
	// Pid returns the process id, or 0 for a process in another container.
	Pid() int
	// Kill ends the process without a drain. It does not wait, and may be called more than once.
	Kill()
	// Wait returns when the process has ended, and describes how. It is called once.
	Wait() string
}

// Successor is the old process's handle on the new process of an upgrade.
type Successor struct {
	process    Process
	state      *os.File // The write end.
	response   *os.File
	exited     chan struct{} // Closed when the process has ended.
	exitStatus string        // Set before exited is closed.
}

// Start passes the state and the sockets to a new process. The caller must call [Successor.Serves], and keeps the ownership of the
// sockets.
func Start(l Launcher, state []byte, sockets []*os.File) (*Successor, error) {
	stateReader, stateWriter, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stateReader.Close()
	responseReader, responseWriter, err := os.Pipe()
	if err != nil {
		stateWriter.Close()
		return nil, err
	}
	defer responseWriter.Close()
	process, err := l.Launch(append([]*os.File{statePipe: stateReader, responsePipe: responseWriter}, sockets...))
	if err != nil {
		stateWriter.Close()
		responseReader.Close()
		return nil, err
	}
	s := &Successor{process: process, state: stateWriter, response: responseReader, exited: make(chan struct{})}
	go func() {
		defer close(s.exited)
		s.exitStatus = process.Wait()
		stateWriter.Close() // Not earlier: a killed process that still runs would mistake the close for Release.
	}()
	go s.writeState(state) // The state may be larger than the buffer of the pipe.
	return s, nil
}

// writeState ignores errors. They mean that the new process has ended or hangs, which the caller notices in other ways.
func (s *Successor) writeState(state []byte) {
	fmt.Fprintf(s.state, "%d\n", len(state))
	s.state.Write(state)
}

// Pid returns the process id, or 0 for a process in another container.
func (s *Successor) Pid() int { return s.process.Pid() }

// Serves blocks until the new process serves. If that process fails or ctx ends first, Serves kills the process and returns the reason.
func (s *Successor) Serves(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() {
		s.process.Kill()
		s.response.SetReadDeadline(time.Now()) // its child processes may keep the pipe open
	})
	text, err := bufio.NewReader(io.LimitReader(s.response, maxResponse)).ReadString('\n')
	s.response.Close()
	if stop() && err == nil && text == responseServes+"\n" {
		return nil
	}
	s.Abandon()
	why, reportedFailure := strings.CutPrefix(text, responseFailed)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("gave up waiting for the new process: %w", context.Cause(ctx))
	case reportedFailure:
		if unquoted, err := strconv.Unquote(strings.TrimSpace(why)); err == nil {
			why = unquoted
		}
		return errors.New(why)
	}
	return fmt.Errorf("the new process exited before it was ready (%s): see the log", s.End())
}

// Abandon kills the new process and waits for its end, for at most exitTimeout.
func (s *Successor) Abandon() {
	s.process.Kill()
	select {
	case <-s.exited:
	case <-time.After(exitTimeout):
	}
}

// Release closes the state pipe. That tells the new process to take over what the two cannot share: gossip, the admin address and the
// state files. Release first writes latestState, unless it is nil; see [Predecessor.TakeLatestState].
func (s *Successor) Release(latestState []byte) {
	if latestState != nil {
		s.state.SetWriteDeadline(time.Now().Add(ResponseTimeout))
		s.writeState(latestState)
	}
	s.state.Close()
}

// Ended is closed when the new process has ended.
func (s *Successor) Ended() <-chan struct{} { return s.exited }

// End returns the new process's exit status as text. It does not wait.
func (s *Successor) End() string {
	select {
	case <-s.exited:
		return s.exitStatus
	default:
		return unknownExit
	}
}
