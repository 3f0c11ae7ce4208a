package docs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// evacuationStandIns are the commands that the guide's evacuation script calls. The file "clock" has the time in seconds, and the file
// "actions" lists what was done to the node. Each sleep takes a minute on that clock. After a day, it ends a script that has no limit.
var evacuationStandIns = map[string]string{
	"date":      `cat clock`,
	"sleep":     `now=$(($(cat clock) + 60)); echo $now > clock; [ $now -lt 86400 ] || kill $PPID`,
	"systemctl": `echo "$1" >> actions`,
	"emqx": `case "$2 $3" in
"status ") exit $STATUS_EXIT ;;
"rebalance start") echo start >> actions; echo "$START_OUTPUT" ;;
"rebalance stop") echo stop >> actions ;;
"rebalance node-status") [ $(cat clock) -ge $ENDS_AT ] && echo "state: prohibiting" || echo "state: evicting_sessions" ;;
esac
exit $REBALANCE_EXIT`,
}

func TestTheEvacuationScriptRestartsTheNodeOrFailsInTime(t *testing.T) {
	_, section, _ := strings.Cut(read(t, "guides/emqx-maintenance.md"), "\n## Offline devices\n")
	script := blocks(section, "sh")[0].text
	for name, c := range map[string]struct {
		setting, actions, says string
		fails                  bool
	}{
		"the evacuation ends":          {actions: "start stop restart"},
		"it ends on EMQX 6.3.3":        {setting: "REBALANCE_EXIT=0", actions: "start stop restart"},
		"it ends just within the time": {setting: "ENDS_AT=600", actions: "start stop restart"},
		"it never ends":                {setting: "ENDS_AT=999999", actions: "start stop", says: "did not end", fails: true},
		"it cannot start":              {setting: "START_OUTPUT=error", actions: "start", fails: true},
		"EMQX is not running":          {setting: "STATUS_EXIT=1", actions: "restart"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for command, text := range evacuationStandIns {
				must.Succeed(t, os.WriteFile(filepath.Join(dir, command), []byte("#!/bin/sh\n"+text+"\n"), 0o755))
			}
			must.Succeed(t, os.WriteFile(filepath.Join(dir, "clock"), []byte("0\n"), 0o644))
			cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
			cmd.Dir = dir
			cmd.Env = strings.Fields("STATUS_EXIT=0 REBALANCE_EXIT=1 START_OUTPUT=Rebalance(evacuation) ENDS_AT=120 " + c.setting)
			cmd.Env = append(cmd.Env, "PATH="+dir+":"+os.Getenv("PATH"))
			output, err := cmd.CombinedOutput()
			if failed := err != nil; failed != c.fails || !strings.Contains(string(output), c.says) {
				t.Errorf("the script ended with %v and printed %q, want failure: %t, and %q", err, output, c.fails, c.says)
			}
			if got := strings.Join(strings.Fields(read(t, filepath.Join(dir, "actions"))), " "); got != c.actions {
				t.Errorf("actions = %q, want %q", got, c.actions)
			}
		})
	}
}
