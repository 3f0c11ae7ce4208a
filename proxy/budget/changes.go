package budget

const (
	// maxHeadroomDivisor gives the largest part of the limit that clients leave for changes, so that a huge file does not lock them out.
	maxHeadroomDivisor = 4
	// A file that is small today may be large tomorrow, so clients leave at least a part of the limit for it.
	minHeadroomDivisor = 32
	maxMinHeadroom     = 32 << 20
)

// KeepForChanges makes new connections leave memory for parsing the configuration and the largest of its files, in bytes. The latter is 0
// if it names none. Without that, an edge that is full of idle clients could never block one of them.
func (b *Budget) KeepForChanges(configuration, file int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.configuration != configuration || b.file != file {
		b.configuration, b.file = configuration, file
		b.want()
	}
}

// TakeForChange charges the memory for parsing a file if it fits, and reports whether it does. Like [Budget.Accepted], the charge ends with
// the first measurement that begins later. A change may use the same overdraft as a backlog, but not the reserve for hooks.
func (b *Budget) TakeForChange(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n > b.free(Backlog).Memory {
		return false
	}
	b.accepted.Memory += n
	b.want()
	return true
}

// Expect makes new connections leave the open files for n connections that an upgrade will bring. Otherwise clients that have waited for a
// full process would take the place of those that are connected. The upgrade has checked the memory before it began.
func (b *Budget) Expect(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = int64(n)
	b.want()
}

// Adopted charges the files of a connection that has come from the previous process, like [Budget.Accepted].
func (b *Budget) Adopted() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected = max(b.expected-1, 0)
	b.accepted.Files += NoHooks.cost().Files
	b.wantIfStale()
}

// headroom returns what new connections leave for changed files and for an upgrade.
func (b *Budget) headroom() Amount {
	limit, need := b.measured.Limit.Memory, b.configuration+b.file
	need += need / 4 // Files tend to grow, and so does the memory of clients after they were accepted.
	if b.file > 0 {
		need = max(need, b.configuration+min(limit/minHeadroomDivisor, maxMinHeadroom))
	}
	return Amount{Memory: min(need, limit/maxHeadroomDivisor), Files: b.expected * NoHooks.cost().Files}
}

// freeForClients returns what is left for new connections that are not for gRPC.
func (b *Budget) freeForClients() Amount { return b.free(Connection).minus(b.headroom()) }
