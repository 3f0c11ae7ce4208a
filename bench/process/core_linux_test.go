package process_test

import (
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/bench/process"
)

func TestAProcessGetsOneCoreOrAllOthers(t *testing.T) {
	for core, want := range map[process.Core]int{process.FirstCore: 1, process.OtherCores: runtime.NumCPU() - 1, process.AnyCore: runtime.NumCPU()} {
		var out []byte
		err := core.Start(func() (err error) {
			out, err = exec.Command("nproc").Output()
			return err
		})
		if refused := runtime.NumCPU() == 1 && core != process.AnyCore; refused != (err != nil) || !refused && strings.TrimSpace(string(out)) != strconv.Itoa(want) {
			t.Errorf("choice %d: %s cores, want %d; %v", core, out, want, err)
		}
	}
}
