package demo

import (
	"log"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/test/testselect"
)

func TestMain(m *testing.M) {
	testselect.Of(m, testselect.WholePackage).Run()
	if leaked := findLeaks(); leaked != nil {
		log.Fatal(leaked)
	}
}

// findLeaks waits for all goroutines to end. memberlist's probe continues for some seconds after it was shut down.
func findLeaks() (leaked error) {
	for range 50 {
		if leaked = goleak.Find(); leaked == nil {
			break
		}
	}
	return leaked
}
