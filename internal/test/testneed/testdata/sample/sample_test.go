// Package sample has the tests that TestLongARunEndsWithWhatItCouldNotTest runs.
package sample

import (
	"errors"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

func lacking() error { return errors.New(`"kettle" is not installed`) }

func TestFirstWithANeed(t *testing.T)  { testneed.Feature(t, "kettle", lacking) }
func TestSecondWithANeed(t *testing.T) { testneed.Feature(t, "kettle", lacking) }
func TestFailure(t *testing.T)         { t.Error("the water is cold") }
