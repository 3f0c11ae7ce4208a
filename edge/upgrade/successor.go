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

// The order of the files that the new process gets.
const (
	statePipe = iota
	answerPipe
	firstSocket
)

// The answers. The reason follows the second one.
const (
	serves = "serves"
	failed = "failed: "
)

const (
	maxAnswer   = 16 << 10 // bytes
	unknownExit = "exit status unknown"
	// exitWithin is how long an abandoned process is waited for. One in a paused container does not end until it runs again.
	exitWithin = 5 * time.Second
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

// Successor is the new process.
type Successor struct {
	process Process
	state   *os.File // write end
	answer  *os.File
	ended   chan struct{} // closed when the process has ended
	end     string        // It is set before ended is closed.
}

// Start passes the state and the sockets to a new process. The caller must call [Successor.Serves], and keeps the ownership of the
// sockets.
func Start(l Launcher, state []byte, sockets []*os.File) (*Successor, error) {
	stateOut, stateIn, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stateOut.Close()
	answerOut, answerIn, err := os.Pipe()
	if err != nil {
		stateIn.Close()
		return nil, err
	}
	defer answerIn.Close()
	process, err := l.Launch(append([]*os.File{statePipe: stateOut, answerPipe: answerIn}, sockets...))
	if err != nil {
		stateIn.Close()
		answerOut.Close()
		return nil, err
	}
	s := &Successor{process: process, state: stateIn, answer: answerOut, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		s.end = process.Wait()
		stateIn.Close() // Any earlier, an abandoned process would take this for its release.
	}()
	go func() { // the state may be larger than the buffer of the pipe
		fmt.Fprintf(stateIn, "%d\n", len(state))
		stateIn.Write(state) // an error means that the process ended, which Serves reports
	}()
	return s, nil
}

// Pid returns the process id, or 0 for a process in another container.
func (s *Successor) Pid() int { return s.process.Pid() }

// Serves waits until the new process serves. If it fails or ctx ends first, Serves kills it and returns the reason.
func (s *Successor) Serves(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() {
		s.process.Kill()
		s.answer.SetReadDeadline(time.Now()) // its child processes may keep the pipe open
	})
	text, err := bufio.NewReader(io.LimitReader(s.answer, maxAnswer)).ReadString('\n')
	s.answer.Close()
	if stop() && err == nil && text == serves+"\n" {
		return nil
	}
	s.Abandon()
	why, answered := strings.CutPrefix(text, failed)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("gave up waiting for the new process: %w", context.Cause(ctx))
	case answered:
		if unquoted, err := strconv.Unquote(strings.TrimSpace(why)); err == nil {
			why = unquoted
		}
		return errors.New(why)
	}
	return fmt.Errorf("the new process exited before it was ready (%s): see the log", s.End())
}

// Abandon kills the new process and waits for its end, but not longer than exitWithin.
func (s *Successor) Abandon() {
	s.process.Kill()
	select {
	case <-s.ended:
	case <-time.After(exitWithin):
	}
}

// Release tells the new process that this one has released what only one process can have.
func (s *Successor) Release() { s.state.Close() }

// Ended is closed when the new process has ended.
func (s *Successor) Ended() <-chan struct{} { return s.ended }

// End describes how the new process ended.
func (s *Successor) End() string {
	select {
	case <-s.ended:
		return s.end
	default:
		return unknownExit
	}
}
