package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// WakeUps returns how often the running threads of pid and its descendants have gone to sleep, and thus had to be woken. A thread that
// only loses its core to another does not count.
func WakeUps(pid int) (total int64, err error) {
	pids, err := family(pid)
	if err != nil {
		return 0, err
	}
	for _, each := range pids {
		folder := fmt.Sprintf("/proc/%d/task", each)
		threads, err := os.ReadDir(folder)
		if err != nil {
			return 0, err
		}
		for _, thread := range threads {
			status, err := os.ReadFile(filepath.Join(folder, thread.Name(), "status"))
			if err != nil {
				continue // The thread has ended.
			}
			n, err := voluntarySwitches(string(status))
			if err != nil {
				return 0, fmt.Errorf("wake-ups of process %d: %w", each, err)
			}
			total += n
		}
	}
	return total, nil
}

func voluntarySwitches(status string) (int64, error) {
	for line := range strings.Lines(status) {
		if value, ok := strings.CutPrefix(line, "voluntary_ctxt_switches:"); ok {
			return strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		}
	}
	return 0, errors.New("no voluntary_ctxt_switches line in status")
}
