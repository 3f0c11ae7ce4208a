package upgrade

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// variable tells a process that an upgrade started it, and how many sockets it inherits.
const variable = "MQEDGE_UPGRADE"

// The descriptors that the new process inherits after the standard files.
const (
	stateFD = 3 + iota
	answerFD
	firstSocketFD
)

// The answers. The reason follows the second one.
const (
	serves = "serves"
	failed = "failed: "
)

const maxAnswer = 16 << 10 // bytes

// Options describe the new process.
type Options struct {
	Path    string   // of the program
	Args    []string // without the program
	State   []byte
	Sockets []*os.File
	Without []string // environment variables that it must not inherit
}

// Successor is the new process.
type Successor struct {
	cmd    *exec.Cmd
	state  *os.File // write end
	answer *os.File
	ended  chan struct{} // closed when the process has ended
}

// Start starts the new process with the standard files of this one. The caller must call [Successor.Serves], and keeps the
// ownership of the sockets.
func Start(o Options) (*Successor, error) {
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
	s := &Successor{cmd: exec.Command(o.Path, o.Args...), state: stateIn, answer: answerOut, ended: make(chan struct{})}
	s.cmd.Args[0] = os.Args[0] // the name in lists of processes
	s.cmd.Stdin, s.cmd.Stdout, s.cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	s.cmd.Env = append(environment(append(o.Without, variable)), variable+"="+strconv.Itoa(len(o.Sockets)))
	s.cmd.ExtraFiles = append([]*os.File{stateOut, answerIn}, o.Sockets...)
	start := startChild
	if notified() { // systemd drains the service and restarts it after a crash only if the main process is its own child
		start = startSibling
	}
	wait, err := start(s.cmd)
	if err != nil {
		stateIn.Close()
		answerOut.Close()
		return nil, err
	}
	go func() {
		defer close(s.ended)
		wait()
	}()
	go func() { // the state may be larger than the buffer of the pipe
		fmt.Fprintf(stateIn, "%d\n", len(o.State))
		stateIn.Write(o.State) // an error means that the process ended, which Serves reports
	}()
	return s, nil
}

func startChild(cmd *exec.Cmd) (wait func(), err error) {
	return func() { cmd.Wait() }, cmd.Start() // ProcessState has the result
}

func environment(without []string) []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains(without, name)
	})
}

// Pid is the process id.
func (s *Successor) Pid() int { return s.cmd.Process.Pid }

// Serves waits until the new process serves. If it fails or ctx ends first, Serves kills it and returns the reason.
func (s *Successor) Serves(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() {
		s.cmd.Process.Kill()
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

// Abandon kills the new process and waits for its end.
func (s *Successor) Abandon() {
	s.cmd.Process.Kill()
	<-s.ended
	s.state.Close()
}

// Release tells the new process that this one has released what only one process can have.
func (s *Successor) Release() { s.state.Close() }

// Ended is closed when the new process has ended.
func (s *Successor) Ended() <-chan struct{} { return s.ended }

// End describes how the new process ended. Call it after that.
func (s *Successor) End() string {
	if s.cmd.ProcessState == nil { // it was a child of systemd
		return "exit status unknown"
	}
	return s.cmd.ProcessState.String()
}
