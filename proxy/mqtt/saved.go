package mqtt

// SavedFollower is a [Follower] on its way to another process, which may have an older or newer version. So fields are
// only added, and keep their meaning.
type SavedFollower struct {
	Client, Server         SavedStream    // packets from the client and from the server
	FromClient, FromServer SavedExchanges // by the sender of the message
}

// SavedStream is the position in the packets of one side.
type SavedStream struct {
	State uint8  // what the next byte is
	First byte   // of the current packet
	Left  uint32 // bytes of its body to come, or its length as far as it is read
}

// SavedExchanges counts the unfinished QoS 2 exchanges of the messages from one side.
type SavedExchanges struct {
	Open       uint16
	Unreleased uint8 // PUBRECs without a PUBREL yet
	Fresh      bool  // a PUBLISH without DUP was seen
}

// Save returns the state of f.
func (f *Follower) Save() SavedFollower {
	return SavedFollower{
		Client: f.client.save(), Server: f.server.save(),
		FromClient: SavedExchanges{f.fromClient.open, f.fromClient.unreleased, f.fromClient.fresh},
		FromServer: SavedExchanges{f.fromServer.open, f.fromServer.unreleased, f.fromServer.fresh},
	}
}

// RestoreFollower returns a Follower that goes on where the saved one was.
func RestoreFollower(s SavedFollower) *Follower {
	return &Follower{
		client: s.Client.restore(), server: s.Server.restore(),
		fromClient: exchanges{s.FromClient.Open, s.FromClient.Unreleased, s.FromClient.Fresh},
		fromServer: exchanges{s.FromServer.Open, s.FromServer.Unreleased, s.FromServer.Fresh},
	}
}

func (b *boundary) save() SavedStream {
	if b.state == beforeDisconnectCode {
		return SavedStream{uint8(inBody), b.first, b.left}
	}
	return SavedStream{uint8(b.state), b.first, b.left}
}

func (s SavedStream) restore() boundary {
	return boundary{state: min(state(s.State), lost), first: s.First, left: s.Left} // a state that this version does not know is lost
}
