package ws

import "github.com/mqedge/mqedge/proxy/mqtt"

// SavedFollower is the state of a [Follower], which an upgrade of mqedge passes to the next process. That process may have an older or
// newer version, so fields are only added, and keep their meaning.
type SavedFollower struct {
	Client, Server SavedFrames
	Packets        mqtt.SavedFollower
}

// SavedFrames is the state of the frameParser of one direction.
type SavedFrames struct {
	State uint8   // what the next byte is
	Flags uint8   // see the flags in frames.go
	Need  uint8   // bytes still missing of the length or the key
	At    uint8   // position in Key
	Key   [4]byte // the frame's masking key
	Left  uint64  // payload bytes still to come; within a header, the length as far as it is read
}

// SavedDecoder is like [SavedFollower] for a [Decoder].
type SavedDecoder struct {
	Frames  SavedFrames
	Partial []byte // an incomplete header or control frame
	WasOpen bool   // a fragmented message was incomplete when Partial began
}

// SavedTerminator is like [SavedFollower] for a [Terminator], which documents the fields.
type SavedTerminator struct {
	Client               SavedFrames
	Control, Head, Pongs []byte
	Left                 uint32
	CloseCode            uint16
	Opcode               byte
	Finished             bool
}

// Save returns the state of t. It shares memory with t.
func (t *Terminator) Save() *SavedTerminator {
	return &SavedTerminator{
		Client: t.client.save(), Control: t.control, Head: t.head, Pongs: t.pongs,
		Left: t.leftToSend, CloseCode: t.closeCode, Opcode: t.opcode, Finished: t.finished,
	}
}

// Restore returns a Terminator with the saved state.
func (s *SavedTerminator) Restore() *Terminator {
	return &Terminator{
		client: s.Client.restore(), control: s.Control, head: s.Head, pongs: s.Pongs,
		leftToSend: s.Left, closeCode: s.CloseCode, opcode: s.Opcode, finished: s.Finished,
	}
}

// Save returns the state of d. It shares memory with d.
func (d *Decoder) Save() SavedDecoder {
	return SavedDecoder{d.frames.save(), d.partial, d.wasInMessage}
}

// Restore returns a Decoder with the saved state.
func (s *SavedDecoder) Restore() *Decoder { return &Decoder{s.Frames.restore(), s.Partial, s.WasOpen} }

// Save returns the state of f.
func (f *Follower) Save() SavedFollower {
	return SavedFollower{Client: f.client.save(), Server: f.server.save(), Packets: f.packets.Save()}
}

// RestoreFollower returns a Follower with the saved state.
func RestoreFollower(s SavedFollower) *Follower {
	return &Follower{client: s.Client.restore(), server: s.Server.restore(), packets: *mqtt.RestoreFollower(s.Packets)}
}

func (f *frameParser) save() SavedFrames {
	return SavedFrames{State: uint8(f.state), Flags: f.flags, Need: f.need, At: f.keyIndex, Key: f.key, Left: f.left}
}

func (s SavedFrames) restore() frameParser {
	const lastState = brokenClose
	f := frameParser{
		state: min(state(s.State), lastState), // A state that this version does not know counts as a broken stream.
		flags: s.Flags, need: s.Need, keyIndex: s.At, key: s.Key, left: s.Left,
	}
	outsideKey := f.need == 0 || int(f.need) > len(f.key)
	if f.state == inKey && outsideKey { // The saved state is corrupt, and would make the parser index outside f.key.
		f.state = brokenMask
	}
	return f
}
