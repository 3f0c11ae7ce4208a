package mqtt

// SavedFollower is the state of a [Follower], which tracks the packets of a connection. In an upgrade, mqedge passes it to the next
// process, which may be an older or a newer release. So fields may be added, but never removed or given another meaning.
type SavedFollower struct {
	Client, Server         SavedStream    // packets from the client and from the server
	FromClient, FromServer SavedExchanges // by the sender of the message
}

// SavedStream is the position in the packets of one side.
type SavedStream struct {
	State uint8  // A [state], which says what the next byte is.
	First byte   // The first byte of the current packet.
	Left  uint32 // Remaining bytes of the body. Within a fixed header, the part of the length decoded so far.
}

// SavedExchanges counts the unfinished QoS 2 exchanges of the messages from one side.
type SavedExchanges struct {
	Open       uint16 // all unfinished exchanges
	Unreleased uint8  // PUBRECs without a PUBREL yet
	Fresh      bool   // a PUBLISH without DUP was seen, so later ones with DUP begin no exchange
}

// Save returns the state of f.
func (f *Follower) Save() SavedFollower {
	return SavedFollower{
		Client: f.client.save(), Server: f.server.save(),
		FromClient: SavedExchanges{f.clientExchanges.open, f.clientExchanges.unreleased, f.clientExchanges.sawNonDup},
		FromServer: SavedExchanges{f.serverExchanges.open, f.serverExchanges.unreleased, f.serverExchanges.sawNonDup},
	}
}

// RestoreFollower returns a Follower that continues from the saved state.
func RestoreFollower(s SavedFollower) *Follower {
	return &Follower{
		client: s.Client.restore(), server: s.Server.restore(),
		clientExchanges: exchanges{s.FromClient.Open, s.FromClient.Unreleased, s.FromClient.Fresh},
		serverExchanges: exchanges{s.FromServer.Open, s.FromServer.Unreleased, s.FromServer.Fresh},
	}
}

func (b *boundaryParser) save() SavedStream {
	if b.state == beforeDisconnectCode { // The next process would restore it as lost.
		return SavedStream{uint8(inBody), b.first, b.left}
	}
	return SavedStream{uint8(b.state), b.first, b.left}
}

func (s SavedStream) restore() boundaryParser {
	known := min(state(s.State), lost) // An unknown state is replaced with the state "lost".
	return boundaryParser{state: known, first: s.First, left: s.Left}
}
