package budget

// Parsing a changed configuration, CRL or list of clients needs memory, even when connections have filled the budget. So new connections
// must leave some memory free: the headroom.
const (
	// The headroom is at most 1/4 of the memory limit, so that a huge file does not lock clients out.
	maxHeadroomDivisor = 4
	// A small list or CRL may grow, so it gets a minimum: 1/32 of the limit, capped at 32 MiB.
	smallFileDivisor   = 32
	maxSmallFileMemory = 32 << 20
)

// KeepForChanges sizes the headroom. The arguments are the bytes needed to parse the configuration, and to parse the largest file that it
// names (0 if there is none).
func (b *Budget) KeepForChanges(configuration, file int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.configurationMemory != configuration || b.largestFileMemory != file {
		b.configurationMemory, b.largestFileMemory = configuration, file
		b.requestMeasurement()
	}
}

// TakeForChange charges n bytes for parsing a changed file, or returns false if they do not fit. The charge needs no release: it ends
// when memory is next measured.
func (b *Budget) TakeForChange(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n > b.free(Backlog).Memory { // Parsing has the same allowance as [Backlog]; see [Use.mustLeaveFree].
		return false
	}
	b.provisional.Memory += n
	b.requestMeasurement()
	return true
}

// Expect makes new connections leave file descriptors for the n connections that the previous process will hand over in an upgrade.
// Otherwise clients from the accept queue could crowd out connected clients. The upgrade has checked the memory before it began.
func (b *Budget) Expect(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = int64(n)
	b.requestMeasurement()
}

// Adopted charges the descriptors of a connection that has come from the previous process, like [Budget.Accepted].
func (b *Budget) Adopted() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = max(b.expected-1, 0)
	b.provisional.Files += filesPerClient
	b.requestMeasurementIfStale()
}

// headroom returns what new connections must leave free: memory for parsing changed files, and descriptors for [Budget.Expect].
func (b *Budget) headroom() Amount {
	limit, need := b.measured.Limit.Memory, b.configurationMemory+b.largestFileMemory
	need += need / 4 // Files tend to grow, and so does the memory of clients after they were accepted.
	if b.largestFileMemory > 0 {
		need = max(need, b.configurationMemory+min(limit/smallFileDivisor, maxSmallFileMemory))
	}
	return Amount{Memory: min(need, limit/maxHeadroomDivisor), Files: b.expected * filesPerClient}
}

// freeForClients returns what is left for new connections that may not use the headroom.
func (b *Budget) freeForClients() Amount { return b.free(Connection).minus(b.headroom()) }
