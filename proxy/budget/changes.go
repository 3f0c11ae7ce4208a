package budget

// The headroom is the memory that new connections must leave free, so that a changed configuration, list or CRL can still be parsed.
const (
	// The headroom is at most 1/4 of the memory limit, so that a huge file does not lock clients out.
	maxHeadroomDivisor = 4
	// A small list may grow, so its part of the headroom is at least 1/32 of the limit or 32 MiB, whichever is less.
	minHeadroomDivisor = 32
	minHeadroomCap     = 32 << 20
)

// KeepForChanges sizes the headroom. configuration is the bytes needed to parse the configuration. file is the bytes needed to parse the
// largest file that it names, or 0. Without headroom, an edge that is full of idle clients could never read a list that blocks one of them.
func (b *Budget) KeepForChanges(configuration, file int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.configurationMemory != configuration || b.largestFileMemory != file {
		b.configurationMemory, b.largestFileMemory = configuration, file
		b.requestMeasurement()
	}
}

// TakeForChange charges the memory for parsing a file if it fits, and reports whether it does. Like [Budget.Accepted], the charge ends with
// the first measurement that begins later. It may go as far beyond the free memory as a [Backlog] may, but not into the reserve for hooks.
func (b *Budget) TakeForChange(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n > b.free(Backlog).Memory {
		return false
	}
	b.accepted.Memory += n
	b.requestMeasurement()
	return true
}

// Expect makes new connections leave enough open files for the n connections that the previous process will hand over in an upgrade.
// Otherwise clients from the accept queue could crowd out connected clients. The upgrade has checked the memory before it began.
func (b *Budget) Expect(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = int64(n)
	b.requestMeasurement()
}

// Adopted charges the files of a connection that has come from the previous process, like [Budget.Accepted].
func (b *Budget) Adopted() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = max(b.expected-1, 0)
	b.accepted.Files += NoHooks.cost().Files
	b.requestIfStale()
}

// headroom returns what new connections must leave free: memory for parsing changed files, and open files for [Budget.Expect].
func (b *Budget) headroom() Amount {
	limit, need := b.measured.Limit.Memory, b.configurationMemory+b.largestFileMemory
	need += need / 4 // Files tend to grow, and so does the memory of clients after they were accepted.
	if b.largestFileMemory > 0 {
		need = max(need, b.configurationMemory+min(limit/minHeadroomDivisor, minHeadroomCap))
	}
	return Amount{Memory: min(need, limit/maxHeadroomDivisor), Files: b.expected * NoHooks.cost().Files}
}

// freeForClients returns what is left for new connections that are not for gRPC.
func (b *Budget) freeForClients() Amount { return b.free(Connection).minus(b.headroom()) }
