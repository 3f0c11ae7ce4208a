package conns

import (
	"time"

	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/reason"
)

// A device on a mobile network may need a minute to connect, and an upgrade must neither wait that long nor cut the device off. So its setup
// ends in the old process, which then hands the connection over late: after the new process has taken over everything else.

// Settled is closed when the late handover, which [Sender.Linger] runs, has ended.
func (s *Sender) Settled() <-chan struct{} { return s.lateEnded }

// Rejected is closed when a late batch is refused or cannot be sent, usually because the new process is shutting down.
func (s *Sender) Rejected() <-chan struct{} { return s.lateRejected }

// endLateHandover may be called more than once.
func (s *Sender) endLateHandover() {
	s.lateHandover = nil
	s.endLateOnce.Do(func() { close(s.lateEnded) })
}

// sendLate hands over the connections whose setup has finished since its last call. After an error, s.options.Channel is unusable.
//
// After two upgrades in quick succession, this process may itself still get late connections from its predecessor. predecessorHasConns
// keeps the late handover open for them.
func (s *Sender) sendLate(predecessorHasConns bool) error {
	if inProgress := s.lateHandover != nil; !inProgress {
		s.endLateHandover()
		return nil
	}
	if time.Since(s.lastLateAttempt) < retryInterval { // Each try visits all connections.
		return nil
	}
	s.lastLateAttempt = time.Now()
	err := s.sendEstablished()
	if err != nil {
		close(s.lateRejected)
	}
	hasConnsInSetup := func() bool { return s.lateHandover.Staying()[proxy.StaysConnecting] > 0 }
	moreToCome := predecessorHasConns || hasConnsInSetup()
	if err != nil || !moreToCome {
		s.endLateHandover()
	}
	if err == errRefused {
		return nil
	}
	return err
}

// sendEstablished sends the connections that are fully set up. Its last batch is empty, to ask whether the new process still takes any.
func (s *Sender) sendEstablished() error {
	for {
		b := s.lateHandover.Next(batchSize)
		if err := s.sendLateBatch(b); err != nil || len(b) == 0 {
			return err
		}
	}
}

// sendLateBatch is like sendBatch, but does not kill the new process after a failure, because that process has all other clients by now.
// Since the new process keeps running, it may be serving the batch after any error except a refusal. So this process resumes only a refused
// batch, and closes the connections after other errors.
func (s *Sender) sendLateBatch(b []*proxy.Detached) error {
	err := s.transferBatch(b)
	if err == errRefused {
		resume(b)
		return err
	}
	if err == nil {
		err = s.sendAdopt()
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
