package budget

// Use is a purpose for which memory and open files are charged to the [Budget]. Each use has its own limit.
type Use uint8

const (
	// Connection is a client's connection, which [Budget.Accepted] charges. An unusually large first message is charged to it as well.
	Connection Use = iota
	// Request is an HTTP request, or a connection to an HTTP endpoint.
	Request
	// Backlog is data that is buffered because a slow peer has not read it yet.
	Backlog
	// Call is the buffers of a gRPC call.
	Call
	// Notification is a hook call that was acknowledged early and waits for its delivery.
	Notification
	// Hook is a gRPC connection, or a hook call that EMQX needs to decide about a client. Only Hook may use the whole reserve; see reserveOf.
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
func (a Amount) half() Amount            { return a.quarters(2) }

func (a Amount) growthSince(before Amount) Amount {
	return Amount{max(a.Memory-before.Memory, 0), max(a.Files-before.Files, 0)}
}

// covers reports whether a is enough for cost. If cost needs none of a resource, a may even be negative in that resource.
func (a Amount) covers(cost Amount) bool {
	return (cost.Memory == 0 || cost.Memory <= a.Memory) && (cost.Files == 0 || cost.Files <= a.Files)
}

// The reserve for EMQX's hook calls is a fraction of each limit, up to a maximum.
const (
	reserveMemoryDivisor = 16
	maxReserveMemory     = 64 << 20
	reserveFilesDivisor  = 8
	maxReserveFiles      = 512 // An EMQX node has eight connections for each hook server.

	// Connections alone can use up everything that is free. Their traffic must still flow then, as must newly configured hooks.
	// Requests, backlogs and hooks may therefore exceed what is free by an overdraft of 1/32 of the limit.
	overdraftDivisor  = 32
	maxOverdraftFiles = 128 // half of the safety margin that package edge/limits keeps
)

func reserveOf(limit Amount) Amount {
	return Amount{min(limit.Memory/reserveMemoryDivisor, maxReserveMemory), min(limit.Files/reserveFilesDivisor, maxReserveFiles)}
}

func overdraftOf(limit Amount) Amount {
	return Amount{limit.Memory / overdraftDivisor, min(limit.Files/overdraftDivisor, maxOverdraftFiles)}
}

// minHookMemory returns what hook calls get even if their reserve is used up.
func minHookMemory(limit Amount) int64 { return overdraftOf(limit).Memory / 2 }

// mustLeaveFree returns what u must leave for other uses. A negative amount is an overdraft.
func (u Use) mustLeaveFree(limit, reserve Amount) Amount {
	overdraft := overdraftOf(limit)
	switch u {
	case Request:
		return reserve.minus(overdraft)
	case Backlog:
		return reserve.minus(Amount{Memory: overdraft.Memory})
	case Call: // Calls may use the reserve's memory, but [Use.share] lets them fill only a third of it.
		return Amount{Files: reserve.half().Files}
	case Notification:
		return reserve.half()
	case Hook:
		return Amount{}.minus(overdraft)
	}
	return reserve
}

// garbageFactor allows for the heap garbage of short-lived buffers.
const garbageFactor = 4

// share returns the maximum that u may hold: a factor times free, which excludes what u holds. With a factor of 3, u can fill 75 of 100 MB.
//
// The factor depends on how reliably the process's usage is measured. Files are counted, and requests announce their empty buffers with
// [Budget.SetAside], so both get 3. Other memory gets at most 1, because it may not show until it is written to, or until the next garbage
// collection. Call, Backlog and Notification get less, since their buffers leave garbage.
func (u Use) share(free Amount) Amount {
	s := Amount{free.Memory, 3 * free.Files}
	switch u {
	case Request:
		s.Memory *= 3
	case Call:
		s.Memory /= 2
	case Backlog, Notification:
		s.Memory /= garbageFactor
	}
	return s
}
