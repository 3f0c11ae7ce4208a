package takeover

import (
	"encoding/json"
	"maps"
	"slices"
	"unique"
)

// saved is the state of a [Session], which an upgrade of mqedge passes to the next process. That process may have an older or newer
// version, so fields are only added, and keep their meaning.
type saved struct {
	Connect          []byte
	Terms            negotiatedParams // What CONNECT and CONNACK agreed on.
	Client, Server   parserState
	Strays           []uint16 // Packet identifiers that the client has not acknowledged, except for the run.
	RunStart, RunLen uint16   // The run: consecutive identifiers that it has not acknowledged.
	Pings            uint16   // The client's unanswered PINGREQs.
	Obstacle         Reason   // Why the client cannot move, or None.
}

// isUsable reports whether this version of mqedge can restore v. A newer version may have saved values that this one lacks.
func (v *saved) isUsable() bool {
	const overWebSocket = false // The transport is not saved, and false is the more permissive value.
	const lastStep = lost       // The highest parser step.
	connectAllowsMove := Classify(v.Connect, overWebSocket) == None
	knownObstacle := int(v.Obstacle) < len(reasons)
	knownSteps := v.Client.Step <= lastStep && v.Server.Step <= lastStep
	return connectAllowsMove && knownObstacle && knownSteps
}

// Save encodes the Session for [Session.Restore]. The result contains the password. Save must not be called during a move.
func (s *Session) Save() []byte {
	b, _ := json.Marshal(saved{ // Numbers and bytes can always be encoded.
		Connect: []byte(s.connect), Terms: s.negotiated.Value(), Client: s.parser(clientToNode), Server: s.parser(nodeToClient),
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
	s.negotiated = unique.Make(v.Terms)
	s.level = v.Terms.Level
	s.runStart, s.runLen = v.RunStart, v.RunLen
	s.pings = v.Pings
	s.setObstacle(v.Obstacle)
	s.setParser(clientToNode, v.Client)
	s.setParser(nodeToClient, v.Server)
	for _, id := range v.Strays {
		s.addStray(id)
	}
	return true
}
