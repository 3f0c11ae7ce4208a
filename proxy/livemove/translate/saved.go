package translate

import "github.com/mqedge/mqedge/proxy/ws"

// Saved is the state of a [Translator] in the handover of an upgrade. The other process may have a newer version, so fields are only added,
// and keep their meaning.
type Saved struct {
	Up, Down direction        // To the endpoint, and to the client.
	Terms    terms            // Values from the client's CONNECT.
	Frames   *ws.SavedDecoder // Nil without WebSocket.
}

// Save returns the state of t. It shares memory with t.
func (t *Translator) Save() *Saved {
	s := &Saved{Up: t.toEndpoint, Down: t.toClient, Terms: t.terms}
	if t.frames != nil {
		s.Frames = new(t.frames.Save())
	}
	return s
}

// Restore returns a translator that continues from the saved state.
func (s *Saved) Restore() *Translator {
	t := &Translator{toEndpoint: s.Up, toClient: s.Down, terms: s.Terms}
	if s.Frames != nil {
		t.frames = s.Frames.Restore()
	}
	return t
}
