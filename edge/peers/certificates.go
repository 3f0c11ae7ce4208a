package peers

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/records"
)

// Records reach every member, so they must not contain private keys. A holder record only says which edge has a certificate, and when that
// was ordered. An edge that serves the same names and has an older one requests it with a direct message.

const (
	holderTTL      = time.Hour   // The holder writes its record again after half of it.
	certificateGap = time.Second // between two looks for new certificates
	fetchPoll      = 250 * time.Millisecond
)

// The beginnings of direct messages. The certificate's ID follows, and in a response a space and the certificate with its key.
const (
	certificateRequest  = "certificate? "
	certificateResponse = "certificate: "
)

// sharesCertificates is false without encryption, as for tickets.
func (m Member) sharesCertificates() bool { return m.shares("certificates") && m.Node.Encrypted() }

// Serve replaces the automatic certificates that this edge serves. Edges with the same names share them.
func (s *State) Serve(certificates []*acme.Certificate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.certificates = certificates
}

// Receive handles a direct message of another member, and reports whether it was about a certificate.
func (s *State) Receive(from string, message []byte) bool {
	request, isRequest := bytes.CutPrefix(message, []byte(certificateRequest))
	response, isResponse := bytes.CutPrefix(message, []byte(certificateResponse))
	switch {
	case s.certificateNode() == nil:
	case isRequest:
		if data, _ := s.newest(string(request)); data != nil {
			s.Send(from, slices.Concat([]byte(certificateResponse), request, []byte(" "), data))
		}
	case isResponse:
		id, data, _ := bytes.Cut(response, []byte(" "))
		s.accept(string(id), data)
	}
	return isRequest || isResponse
}

// shareCertificates announces the certificates of this edge, and fetches newer ones, until ctx ends.
func (s *State) shareCertificates(ctx context.Context, node *gossip.Node) {
	for ctx.Err() == nil {
		s.takeReleased(node)
		s.announceCertificates(node)
		for _, c := range s.served() {
			if data, ordered := s.newest(c.ID()); data != nil && c.Wants(ordered) {
				s.accept(c.ID(), data)
			}
			s.requestNewer(node, c)
		}
		beat.Sleep(ctx, certificateGap)
	}
}

// announceCertificates makes the holder records of this edge match the certificates that it can give to others.
func (s *State) announceCertificates(node *gossip.Node) {
	store, held := node.Records(), make(map[string]bool)
	for _, c := range s.served() {
		data, ordered := s.newest(c.ID())
		key := c.ID() + " " + node.Name()
		if data == nil {
			continue
		}
		held[key] = true
		value := ordered.UTC().AppendFormat(nil, time.RFC3339Nano)
		if r, _ := store.Get(KindHolder, key, false, time.Now()); bytes.Equal(r.Value, value) && time.Until(r.Until) > holderTTL/2 {
			continue
		}
		_, err := writeSecret(store, KindHolder, key, value, holderTTL)
		s.complain("cannot share the certificate with other edges", c, err)
	}
	for _, r := range applying(store, KindHolder) {
		if r.Owner == node.Name() && !held[r.Key] {
			deleteSecret(store, KindHolder, r.Key)
		}
	}
}

// requestNewer requests a certificate from one of the edges that have a newer one, and reports whether there is such an edge.
func (s *State) requestNewer(node *gossip.Node, c *acme.Certificate) bool {
	holders := slices.DeleteFunc(applying(node.Records(), KindHolder), func(r records.Record) bool {
		ordered, err := time.Parse(time.RFC3339Nano, string(r.Value))
		return err != nil || !strings.HasPrefix(r.Key, c.ID()+" ") || !c.Wants(ordered)
	})
	if len(holders) == 0 {
		return false
	}
	live := liveMembers(node)
	if holders = slices.DeleteFunc(holders, func(r records.Record) bool { return !live[r.Owner] }); len(holders) == 0 {
		return false
	}
	s.Send(holders[rand.N(len(holders))].Owner, []byte(certificateRequest+c.ID()))
	return true
}

// awaitCertificate returns when no other edge is known to have a newer certificate. It gives up after a while, so that an edge which
// does not respond cannot prevent a renewal.
func (s *State) awaitCertificate(ctx context.Context, node *gossip.Node, id string) {
	ctx, cancel := context.WithTimeout(ctx, meetTimeout)
	defer cancel()
	s.takeReleased(node)
	for _, c := range s.servedAs(id) {
		for ctx.Err() == nil && s.requestNewer(node, c) {
			beat.Sleep(ctx, fetchPoll)
		}
	}
}

// accept offers the certificate of another edge to those with its ID.
func (s *State) accept(id string, data []byte) {
	for _, c := range s.servedAs(id) {
		s.complain("cannot use the certificate received from another edge", c, c.Accept(data))
	}
}

// newest returns the newest certificate with an ID that this edge can give to others, or nil.
func (s *State) newest(id string) (data []byte, ordered time.Time) {
	for _, c := range s.servedAs(id) {
		if own, at := c.Data(); at.After(ordered) {
			data, ordered = own, at
		}
	}
	return data, ordered
}

// certificateNode returns the node if this edge shares certificates, or nil.
func (s *State) certificateNode() *gossip.Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.member.sharesCertificates() {
		return nil
	}
	return s.member.Node
}

func (s *State) served() []*acme.Certificate {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.certificates
}

// servedAs returns the certificates with an ID. There are several if listeners differ only in state_dir.
func (s *State) servedAs(id string) []*acme.Certificate {
	return slices.DeleteFunc(slices.Clone(s.served()), func(c *acme.Certificate) bool { return c.ID() != id })
}

// liveMembers returns the names of the other members that are alive.
func liveMembers(node *gossip.Node) map[string]bool {
	live := make(map[string]bool)
	for _, m := range node.Members() {
		live[m.Name] = m.Alive && !m.Self
	}
	return live
}

// complain logs an error unless it is the same as before.
func (s *State) complain(what string, c *acme.Certificate, err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	s.mu.Lock()
	known := s.complaints[what+c.ID()] == text
	s.complaints[what+c.ID()] = text
	s.mu.Unlock()
	if !known && err != nil {
		s.options.Log.Error(what, "certificate", c.ID(), "error", err)
	}
}
