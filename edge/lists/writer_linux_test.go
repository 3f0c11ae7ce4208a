package lists

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAFileIsWaitedForWhileItsWriterHasItOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\nb\nc\n", "")
		export, err := os.Create(r.file)
		must.Succeed(t, err)
		defer export.Close()
		export.WriteString("a\n")
		r.expectAfter(holdTime/2, "abc", "open for writing")
		export.WriteString("b\n")
		r.expectAfter(holdTime/2, "abc")
		must.Succeed(t, export.Close())
		r.expectAfter(time.Second, "ab", "changed list is in use")
	})
}

func TestAppendedLinesApplyWhileTheFileIsStillOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\n", "")
		daemon, err := os.OpenFile(r.file, os.O_WRONLY|os.O_APPEND, 0)
		must.Succeed(t, err)
		defer daemon.Close()
		daemon.WriteString("b\n")
		r.expectAfter(noticed, "ab", "changed list is in use")
	})
}

func TestTheHeaderOfAnExportDoesNotEmptyTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startList(t, "a\n", "")
		export, err := os.Create(r.file)
		must.Succeed(t, err)
		defer export.Close()
		export.WriteString("#generated\n")
		r.expectAfter(holdTime/2, "a", "open for writing")
	})
}
