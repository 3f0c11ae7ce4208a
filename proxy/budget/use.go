package budget

// Use is what memory and files are needed for.
type Use uint8

const (
	// Connection is a client's connection. It is charged by [Budget.Accepted], and for first messages that are unusually large.
	Connection Use = iota
	// Request is an HTTP request, or a connection to an HTTP endpoint.
	Request
	// Backlog is what is kept because a peer has not taken it yet.
	Backlog
	// Call is the buffers of a gRPC call.
	Call
	// Notification is a hook call that was acknowledged early and waits for its delivery.
	Notification
	// Hook is a connection for gRPC, or a call without which EMQX cannot decide about a client. Only it may use the whole reserve.
	Hook

	// Uses is the number of uses.
	Uses
)

// String returns the name of u in logs and metrics.
func (u Use) String() string {
	return [Uses]string{"connection", "request", "backlog", "call", "notification", "hook"}[u]
}

// Amount is memory in bytes and a number of open files.
type Amount struct {
	Memory int64
	Files  int64
}

func (a Amount) plus(b Amount) Amount  { return Amount{a.Memory + b.Memory, a.Files + b.Files} }
func (a Amount) minus(b Amount) Amount { return Amount{a.Memory - b.Memory, a.Files - b.Files} }

func (a Amount) quarters(n int64) Amount { return Amount{a.Memory * n / 4, a.Files * n / 4} }

// growthSince returns by how much a exceeds before.
func (a Amount) growthSince(before Amount) Amount {
	return Amount{max(a.Memory-before.Memory, 0), max(a.Files-before.Files, 0)}
}

// covers reports whether a is enough for cost. A lack of one resource does not matter to a cost that has none of it.
func (a Amount) covers(cost Amount) bool {
	return (cost.Memory == 0 || cost.Memory <= a.Memory) && (cost.Files == 0 || cost.Files <= a.Files)
}

// The reserve for hooks. An EMQX node has eight connections for each hook server.
const (
	reserveMemoryDivisor = 16
	maxReserveMemory     = 64 << 20
	reserveFilesDivisor  = 8
	maxReserveFiles      = 512

	// overdraftDivisor gives the part of the limit that requests, backlogs and hooks may use beyond what was measured as free. Without it
	// the clients would get nothing once their connections have filled the process, nor would hooks that a reload adds then.
	overdraftDivisor  = 32
	maxOverdraftFiles = 128 // half of what edge/limits leaves out of its measurements
)

// reserveOf returns the reserve for hooks within a limit.
func reserveOf(limit Amount) Amount {
	return Amount{min(limit.Memory/reserveMemoryDivisor, maxReserveMemory), min(limit.Files/reserveFilesDivisor, maxReserveFiles)}
}

// leaves returns how much u must leave free.
func (u Use) leaves(limit, reserve Amount) Amount {
	overdraft := Amount{limit.Memory / overdraftDivisor, min(limit.Files/overdraftDivisor, maxOverdraftFiles)}
	switch u {
	case Request:
		return reserve.minus(overdraft)
	case Backlog:
		return reserve.minus(Amount{Memory: overdraft.Memory})
	case Call: // its share keeps it to a third of the reserve
		return Amount{Files: reserve.quarters(2).Files}
	case Notification:
		return reserve.quarters(2)
	case Hook:
		return Amount{}.minus(overdraft)
	}
	return reserve
}

// share returns how much u may hold while free is left. What requests hold is missing from free already, as measured or set aside, so they
// leave a quarter. Other shares of memory do not exceed what is free, because memory that is charged may be used later, or may not be known
// to be in use until the next garbage collection. Buffers that come and go get less, since they leave garbage.
func (u Use) share(free Amount) Amount {
	s := Amount{free.Memory, 3 * free.Files}
	switch u {
	case Request:
		s.Memory *= 3
	case Call:
		s.Memory /= 2
	case Backlog, Notification:
		s.Memory /= 4
	}
	return s
}
