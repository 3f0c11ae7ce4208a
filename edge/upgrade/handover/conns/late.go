package conns

import (
	"time"

	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/reason"
)

// A device on a mobile network may need a minute to connect, and an upgrade must neither wait that long nor cut the device off. So its setup
// ends in the old process, which then hands the connection over late: after the new process has taken over everything else.

// Settled is closed when [Sender.Linger] hands no more connections over.
func (s *Sender) Settled() <-chan struct{} { return s.settled }

// Rejected is closed if the new process has taken late connections and does so no longer, usually because it stops.
func (s *Sender) Rejected() <-chan struct{} { return s.rejected }

// settle ends the late handover, if it has not ended yet.
func (s *Sender) settle() {
	s.late = nil
	s.settleOnce.Do(func() { close(s.settled) })
}

// sendLate hands over the connections that have been served since its last call. expected says that an earlier process may still pass
// connections to this one. After an error the channel cannot be used.
func (s *Sender) sendLate(expected bool) error {
	if s.late == nil {
		s.settle()
		return nil
	}
	if time.Since(s.triedLate) < retryInterval { // Each try visits all connections.
		return nil
	}
	s.triedLate = time.Now()
	err := s.sendServed()
	if err != nil {
		close(s.rejected)
	}
	moreToCome := expected || s.late.Staying()[proxy.StaysConnecting] > 0
	if err != nil || !moreToCome {
		s.settle()
	}
	if err == errRefused {
		return nil
	}
	return err
}

// sendServed sends the connections that are served now. Its last batch is empty, which asks whether the new process still takes any.
func (s *Sender) sendServed() error {
	for {
		b := s.late.Next(batchSize)
		if err := s.sendLateBatch(b); err != nil || len(b) == 0 {
			return err
		}
	}
}

// sendLateBatch differs from sendBatch in that the new process, which has all other clients by now, must survive a failure. It may
// therefore serve the batch, whatever step has failed, and this process must not.
func (s *Sender) sendLateBatch(b []*proxy.Detached) error {
	err := s.offer(b)
	if err == errRefused {
		resume(b)
		return err
	}
	if err == nil {
		err = s.options.Channel.Send(message{Kind: adopt}, nil)
	}
	if err == nil {
		_, err = expect(s.options.Channel, adopted)
	}
	for _, c := range b {
		if err == nil {
			c.Release()
		} else {
			c.Close(reason.Shutdown)
		}
	}
	return err
}
