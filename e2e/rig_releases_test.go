package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// previousRelease is the commit of the only other version with which the current one must work.
const previousRelease = "021041bf"

// buildPreviousRelease builds the previous release for the first test that needs it, and returns the program.
var buildPreviousRelease = sync.OnceValues(func() (string, error) {
	dir := filepath.Join(filepath.Dir(mqedge), previousRelease) // TestMain deletes it.
	if err := os.Mkdir(dir, 0o755); err != nil {
		return "", err
	}
	return program.Commit(dir, previousRelease)
})

// previousProgram returns the program of the previous release, whose directory also has its source. It skips the test if the program cannot
// be built, so call it before starting anything.
func previousProgram(t testing.TB) (file string) {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestCompat") {
		t.Fatal("begin the name of this test with TestCompat, so that `make test-long` runs it and a plain `go test` builds no release")
	}
	testneed.Feature(t, "releases", func() (err error) {
		file, err = buildPreviousRelease()
		return err
	})
	return file
}

// asUpgradeAndRollback runs a test twice, in parallel. In the upgrade, first is the program of the previous release and second is the
// current one. In the rollback they are swapped. A test of a mixed cluster uses it to give each version each role.
func asUpgradeAndRollback(t *testing.T, test func(t *testing.T, first, second string)) {
	t.Parallel()
	previous := previousProgram(t)
	t.Run("upgrade", func(t *testing.T) {
		t.Parallel()
		test(t, previous, mqedge)
	})
	t.Run("rollback", func(t *testing.T) {
		t.Parallel()
		test(t, mqedge, previous)
	})
}
