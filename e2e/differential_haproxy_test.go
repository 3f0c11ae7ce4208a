package e2e

import (
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestLongAnImportAdmitsOnlySimulatedClientsDespiteThePitfallsOfHAProxy(t *testing.T) {
	t.Parallel()
	testneed.IPv6(t)
	c := newComparison(t, originals()[1], "pitfalls")
	for kind, write := range haproxyPitfalls() {
		for i := range max(1, *seedCount/5) { // Each kind has only a few variants.
			seed := *firstSeed + i
			t.Run(fmt.Sprint(kind, "/", seed), func(t *testing.T) {
				c.generate = func(g *generator) { haproxyPitfall{&haproxyGenerator{generator: g}, t}.generate(write) }
				c.run(t, seed)
			})
		}
	}
	t.Logf("%d of %d configurations were imported as equivalent", c.equivalent, c.seeds)
	if c.seeds >= fullSeedCount && c.equivalent < c.seeds/2 {
		t.Error("that is less than half of them")
	}
}
