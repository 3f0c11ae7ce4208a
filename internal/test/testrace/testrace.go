// Package testrace tells tests whether the race detector is enabled, and works around a crash of the detector.
package testrace

import "runtime"

// UseOneProcessor sets GOMAXPROCS to 1 under the race detector. Call it from TestMain if goroutines in a [testing/synctest] bubble start or
// read timers that have already expired. Every dial of grpc's bufconn does so, as does a ticker that is read late.
//
// Go 1.26 runs such a timer on the calling thread, but with a race detector context that the whole bubble shares. Two threads that do so at
// once crash the detector (https://go.dev/issue/78156). The detector still finds races with one processor, because it checks whether
// accesses are ordered, and not whether they overlap.
func UseOneProcessor() {
	if Enabled {
		runtime.GOMAXPROCS(1)
	}
}
