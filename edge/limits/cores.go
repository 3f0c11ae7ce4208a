package limits

const (
	// memoryPerCore is the part of a memory limit that justifies using a core. Go's caches for a processor and the buffers of its event loop
	// take up to an eighth of that, which clients cannot have.
	memoryPerCore = 8 << 20
	// minCores are used whatever the limit is.
	minCores = 2
)

// AffordableCores returns how many of the available cores the process should use within its present memory limits.
func AffordableCores(available int) int {
	const setsGoLimit = false
	return affordableCores(available, newMemoryLimits(setsGoLimit).read())
}

// RemedyForCores tells an operator how to make so many cores affordable.
func RemedyForCores(cores int) string {
	return "to use all cores, raise the memory limit to " + mebibytes(uint64(cores)*memoryPerCore) + " and start mqedge again"
}

func affordableCores(available int, limits []memory) int {
	cores := uint64(available)
	for _, m := range limits {
		cores = min(cores, max(m.limit/memoryPerCore, minCores))
	}
	return int(cores)
}
