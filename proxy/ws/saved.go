package ws

import "github.com/mqedge/mqedge/proxy/mqtt"

// SavedFollower is a [Follower] on its way to another process, which may have an older or newer version. So fields are
// only added, and keep their meaning.
type SavedFollower struct {
	Client, Server SavedFrames
	Packets        mqtt.SavedFollower
}

// SavedFrames is the position in the frames of one side.
type SavedFrames struct {
	State uint8   // what the next byte is
	Flags uint8   // of the side, its message and the frame
	Need  uint8   // missing bytes of the header field that State names
	At    uint8   // position in Key
	Key   [4]byte // mask of the frame
	Left  uint64  // bytes of the payload to come, or its length as far as it is read
}

// SavedDecoder is like [SavedFollower] for a [Decoder].
type SavedDecoder struct {
	Frames  SavedFrames
	Partial []byte
	WasOpen bool
}

// SavedTerminator is like [SavedFollower] for a [Terminator], whose fields have the same names.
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
		Left: t.left, CloseCode: t.closeCode, Opcode: t.opcode, Finished: t.finished,
	}
}

// Restore returns a Terminator that goes on where the saved one was.
func (s *SavedTerminator) Restore() *Terminator {
	return &Terminator{
		client: s.Client.restore(), control: s.Control, head: s.Head, pongs: s.Pongs,
		left: s.Left, closeCode: s.CloseCode, opcode: s.Opcode, finished: s.Finished,
	}
}

// Save returns the state of d. It shares memory with d.
func (d *Decoder) Save() SavedDecoder { return SavedDecoder{d.frames.save(), d.partial, d.wasOpen} }

// Restore returns a Decoder that goes on where the saved one was.
func (s *SavedDecoder) Restore() *Decoder { return &Decoder{s.Frames.restore(), s.Partial, s.WasOpen} }

// Save returns the state of f.
func (f *Follower) Save() SavedFollower {
	return SavedFollower{Client: f.client.save(), Server: f.server.save(), Packets: f.packets.Save()}
}

// RestoreFollower returns a Follower that goes on where the saved one was.
func RestoreFollower(s SavedFollower) *Follower {
	return &Follower{client: s.Client.restore(), server: s.Server.restore(), packets: *mqtt.RestoreFollower(s.Packets)}
}

func (f *frames) save() SavedFrames {
	return SavedFrames{State: uint8(f.state), Flags: f.flags, Need: f.need, At: f.at, Key: f.key, Left: f.left}
}

func (s SavedFrames) restore() frames {
	f := frames{
		state: min(state(s.State), brokenClose), // a state that this version does not know is broken
		flags: s.Flags, need: s.Need, at: s.At, key: s.Key, left: s.Left,
	}
	outsideKey := f.need == 0 || int(f.need) > len(f.key)
	if f.state == inKey && outsideKey { // No version saves that, and the next byte would have no place in the key.
		f.state = brokenMask
	}
	return f
}
