package container

import (
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/edge/upgrade"
)

// acceptRetryDelay is the pause after an error, which is usually a lack of open files.
const acceptRetryDelay = 100 * time.Millisecond

// server runs in the serving process, and responds to the hello of processes that start in other containers. If one has the same
// [Identity] (state file and a common address), the server tells it to wait, and lists it as a [Candidate] for an upgrade.
type server struct {
	socket   *socket
	ownHello message
	log      *slog.Logger
	ended    chan struct{}

	mu         sync.Mutex
	candidates []*Candidate
}

// serve adds a socket to the directory, and responds on it until close is called.
func serve(dir directory, ownHello message, log *slog.Logger) (*server, error) {
	socket, err := dir.listen()
	if err != nil {
		return nil, err
	}
	s := &server{socket: socket, ownHello: ownHello, log: log, ended: make(chan struct{})}
	go s.run()
	return s, nil
}

// run responds to one process at a time, because a process connects only while it holds the directory's lock.
func (s *server) run() {
	defer close(s.ended)
	for {
		conn, err := s.socket.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(acceptRetryDelay)
			continue
		}
		if c, err := openChannel(conn); err == nil && !s.register(c) {
			c.Close()
		}
	}
}

// register reads the other process's hello, and reports whether that process has become a candidate.
func (s *server) register(c *upgrade.Channel) bool {
	c.SetDeadline(time.Now().Add(responseTimeout))
	var hello message
	if err := c.ReceiveValue(&hello); err != nil {
		return false
	}
	// Sockets can be passed to another network namespace, but they lose their network when the old container ends.
	if hello.Network != s.ownHello.Network || !hello.Identity.replaces(s.ownHello.Identity) {
		return false
	}
	// The admin API's status includes this time, so a time that JSON cannot encode would break the whole response.
	if _, err := hello.Process.Started.MarshalJSON(); err != nil {
		hello.Process.Started = time.Time{}
	}
	s.mu.Lock() // Lock before sending, so that s.waiting() includes the process by the time it receives kindWait.
	defer s.mu.Unlock()
	if c.Send(message{Kind: kindWait, Process: s.ownHello.Process}, nil) != nil {
		return false
	}
	c.SetDeadline(time.Time{})
	candidate := newCandidate(c, hello.Process)
	go candidate.readLoop()
	s.candidates = append(slices.DeleteFunc(s.candidates, (*Candidate).noLongerWaits), candidate)
	s.log.Info("another container waits to take over, on mqedge upgrade or when this one stops", "its_version", hello.Process.Version)
	return true
}

func (s *server) waiting() []*Candidate {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.candidates), (*Candidate).noLongerWaits)
}

func (s *server) close() {
	s.socket.remove()
	<-s.ended
	for _, c := range s.waiting() {
		c.channel.Close()
	}
}
