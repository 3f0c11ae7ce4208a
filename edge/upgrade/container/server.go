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

// acceptAgain is the pause after an error, which is usually a lack of open files.
const acceptAgain = 100 * time.Millisecond

// server responds to starting processes, and keeps those that have its identity.
type server struct {
	socket *socket
	own    message // The hello of this process.
	log    *slog.Logger
	ended  chan struct{}

	mu         sync.Mutex
	candidates []*Candidate
}

// serve adds a socket to the directory, and responds on it until close is called.
func serve(dir directory, own message, log *slog.Logger) (*server, error) {
	socket, err := dir.listen()
	if err != nil {
		return nil, err
	}
	s := &server{socket: socket, own: own, log: log, ended: make(chan struct{})}
	go s.run()
	return s, nil
}

// run responds to one process at a time, because only the one with the lock of the directory asks.
func (s *server) run() {
	defer close(s.ended)
	for {
		conn, err := s.socket.AcceptUnix()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(acceptAgain)
			continue
		}
		if c, err := openChannel(conn); err == nil && !s.admit(c) {
			c.Close()
		}
	}
}

// admit reports whether the other process is a candidate now.
func (s *server) admit(c *upgrade.Channel) bool {
	c.SetDeadline(time.Now().Add(responseTimeout))
	var hello message
	if err := c.ReceiveValue(&hello); err != nil {
		return false
	}
	// Sockets can be passed to another network namespace, but they lose their network when the old container ends.
	if hello.Network != s.own.Network || !hello.Identity.replaces(s.own.Identity) {
		return false
	}
	if _, err := hello.Process.Started.MarshalJSON(); err != nil { // The whole status could not be encoded with such a time.
		hello.Process.Started = time.Time{}
	}
	s.mu.Lock() // A process that knows that it waits is also listed.
	defer s.mu.Unlock()
	if c.Send(message{Kind: kindWait, Process: s.own.Process}, nil) != nil {
		return false
	}
	c.SetDeadline(time.Time{})
	candidate := newCandidate(c, hello.Process)
	go candidate.receive()
	s.candidates = append(slices.DeleteFunc(s.candidates, (*Candidate).gone), candidate)
	s.log.Info("another container waits to take over, on mqedge upgrade or when this one stops", "its_version", hello.Process.Version)
	return true
}

func (s *server) waiting() []*Candidate {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.candidates), (*Candidate).gone)
}

func (s *server) close() {
	s.socket.remove()
	<-s.ended
	for _, c := range s.waiting() {
		c.channel.Close()
	}
}
