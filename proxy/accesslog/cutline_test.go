package accesslog

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/mqedge/mqedge/internal/test/must"
)

// logAndWait logs a line, and waits until the writer has tried to write it. It needs a synctest bubble.
func logAndWait(l *Log, status int) {
	l.Log(&Record{Status: status})
	synctest.Sleep(l.retryInterval)
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got := content(t, path); got != want {
		t.Errorf("the file has %q, want %q", got, want)
	}
}

func TestALineThatAnEarlierProcessLeftCutIsNotJoinedToTheNext(t *testing.T) {
	for before, want := range map[string]string{
		"":          "line 200 - end\n",
		"whole\n":   "whole\nline 200 - end\n",
		"whole\ncu": "whole\ncu\nline 200 - end\n",
	} {
		path := filepath.Join(t.TempDir(), "access.log")
		must.Succeed(t, os.WriteFile(path, []byte(before), 0o600))
		l := open(t, path, Options{})
		l.Log(&Record{Status: 200})
		run(t, l)()
		wantContent(t, path, want)
		if l.Written() != 1 {
			t.Errorf("written lines = %d, want 1", l.Written())
		}
	}
}

func TestTheProcessesOfAnUpgradeDoNotJoinTheirLinesAfterAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "access.log")
		full := &fileOnFullDisk{must.Value(openLogFile(path))(t), len("line 201")}
		cut, other := openAs(t, path, full, Options{}), open(t, path, Options{})
		run(t, cut)
		run(t, other)
		logAndWait(other, 200)
		logAndWait(cut, 201)
		logAndWait(other, 202)
		must.Succeed(t, cut.Reopen()) // The disk has space again.
		logAndWait(cut, 203)
		wantContent(t, path, "line 200 - end\nline 201\nline 202 - end\nline 203 - end\n")
		if cut.Lost() != 1 {
			t.Errorf("lost lines = %d, want the one that was cut", cut.Lost())
		}
	})
}

func TestALogThatIsTruncatedToFreeSpaceBeginsWithAWholeLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "access.log")
		l := openAs(t, path, &fileOnFullDisk{must.Value(openLogFile(path))(t), len("line 200")}, Options{})
		run(t, l)
		logAndWait(l, 200)
		must.Succeed(t, os.Truncate(path, 0))
		must.Succeed(t, l.Reopen())
		logAndWait(l, 201)
		wantContent(t, path, "line 201 - end\n")
	})
}
