package peers

import (
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/maintenance"
)

// maxSending limits the messages on their way to one member, so that one that does not respond costs little.
const maxSending = 8

// Members implements [maintenance.Peers].
func (s *State) Members() (members []maintenance.Member) {
	node := s.node()
	if node == nil {
		return nil
	}
	for _, m := range node.Members() {
		if !m.Left {
			members = append(members, maintenance.Member{
				Name: m.Name, Host: m.Host, Dead: !m.Alive && !m.Unconfirmed, Since: m.Since, Announces: m.Announces, Forgotten: m.Forgotten,
				Unconfirmed: m.Unconfirmed,
			})
		}
	}
	return members
}

// Send implements [maintenance.Peers]. It may drop the message: callers that get no response retry, or report the member as silent.
func (s *State) Send(member string, message []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	node := s.member.Node
	if node == nil || s.sending[member] >= maxSending {
		return
	}
	s.sending[member]++
	go func() {
		if err := node.Send(member, message); err != nil {
			s.options.Log.Debug("cannot send a message to another edge", "member", member, "error", err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.sending[member]--; s.sending[member] == 0 {
			delete(s.sending, member)
		}
	}()
}

func (s *State) node() *gossip.Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.member.Node
}
