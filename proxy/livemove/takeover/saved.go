package takeover

import (
	"encoding/json"
	"maps"
	"slices"
	"unique"
)

// saved is the state of a [Session], which an upgrade of mqedge passes to the next process. Session documents the fields. That process may
// have an older or newer version, so fields are only added, and keep their meaning.
type saved struct {
	Connect          []byte
	Terms            terms
	Client, Server   stream
	Strays           []uint16
	RunStart, RunLen uint16
	Pings            uint16
	Obstacle         Reason
}

// isUsable reports whether this version of mqedge can move the saved client. A newer version may have saved values that this one lacks.
func (v *saved) isUsable() bool {
	canMove := Classify(v.Connect, false) == None
	knownObstacle := int(v.Obstacle) < len(reasons)
	knownSteps := v.Client.Step <= lost && v.Server.Step <= lost
	return canMove && knownObstacle && knownSteps
}

// Save encodes the Session for [Session.Restore]. The result contains the password. Save must not be called during a move.
func (s *Session) Save() []byte {
	b, _ := json.Marshal(saved{ // Numbers and bytes can always be encoded.
		Connect: []byte(s.connect), Terms: s.terms.Value(), Client: s.position(client), Server: s.position(server),
		Strays: slices.Sorted(maps.Keys(s.strays())), RunStart: s.runStart, RunLen: s.runLen, Pings: s.pings, Obstacle: s.Obstacle(),
	})
	return b
}

// Restore initialises a zero Session from the result of [Session.Save]. It returns false if this version cannot read b.
func (s *Session) Restore(b []byte) bool {
	var v saved
	if json.Unmarshal(b, &v) != nil || !v.isUsable() {
		return false
	}
	s.connect = string(v.Connect)
	s.terms = unique.Make(v.Terms)
	s.level = v.Terms.Level
	s.runStart, s.runLen = v.RunStart, v.RunLen
	s.pings = v.Pings
	s.setObstacle(v.Obstacle)
	s.setPosition(client, v.Client)
	s.setPosition(server, v.Server)
	for _, id := range v.Strays {
		s.addStray(id)
	}
	return true
}
