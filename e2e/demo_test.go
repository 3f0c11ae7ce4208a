package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/creack/pty"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestLongTheDemosPlaygroundFitsASmallTerminalAndItsCommandsWork(t *testing.T) {
	testneed.Program(t, "mosquitto_sub")
	t.Parallel()
	size := pty.Winsize{Rows: 24, Cols: 80}
	dir := filepath.Join(t.TempDir(), "with space")
	must.Succeed(t, os.Mkdir(dir, 0o700))
	s := startInTerminal(t, exec.Command(mqedge, "demo"), size, "TMPDIR="+dir)
	s.shows("The brokers see the devices")
	address := regexp.MustCompile(`Dashboard: http://(\S+)/`).FindStringSubmatch(s.out.String())[1]
	if _, errs, code := run(t, "drain", "broker-2", "--admin", address); code != 0 {
		t.Fatalf("the drain during the story exits with %d: %s", code, errs)
	}

	var playground string
	upToDashboard := regexp.MustCompile(`(?s)\d+ promises: .*?dashboard +http://` + address)
	testwait.Until(t, "the playground shows the dashboard's address", func() bool {
		playground = upToDashboard.FindString(s.out.String())
		return playground != ""
	})
	// The paths of a test are much longer than a visitor's.
	usual := strings.NewReplacer(dir, "/tmp", mqedge, "/home/visitor/src/mqedge/mqedge").Replace(playground)
	if rows := rowsOf(usual, int(size.Cols)); rows >= int(size.Rows) {
		t.Errorf("the playground needs %d rows and one for the cursor:\n%s", rows, usual)
	}

	for _, c := range []struct{ name, more, want string }{
		{"mosquitto_sub", " -C 1 -W 60", "/temperature"},
		{"status", "", "broker-3@demo"},
		{"drain", "", "moved live; 0 had to reconnect"},
		{"enable", "", "enabled"},
		{"rebalance", "", "move to the others"},
	} {
		command := strings.TrimSpace(regexp.MustCompile(`.* ` + c.name + ` .*`).FindString(playground))
		out, err := exec.Command("sh", "-c", command+c.more).CombinedOutput()
		if err != nil || !strings.Contains(string(out), c.want) || strings.Contains(string(out), "note:") {
			t.Errorf("the suggested %s, %q: %v; want %q and no note in:\n%s", c.name, command, err, c.want, out)
		}
	}

	s.resize(pty.Winsize{Rows: 3, Cols: 80})
	s.shows("\x1b[2A")        // The table shrinks to what the cursor can still reach.
	s.pty.WriteString("\x03") // Ctrl-C
	if err := s.cmd.Wait(); err != nil {
		t.Errorf("the demo has ended with %v:\n%s", err, s.out)
	}
}

// rowsOf returns how many rows a text takes on a terminal.
func rowsOf(text string, columns int) (rows int) {
	visible := regexp.MustCompile(`\x1b\[[?\d]*[a-zA-Z]|\r`).ReplaceAllString(text, "")
	for line := range strings.SplitSeq(visible, "\n") {
		rows += 1 + (utf8.RuneCountInString(line)-1)/columns
	}
	return rows
}
