package demo

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

func (d *demo) greeting(o Options) []string {
	lines := wrap("", fmt.Sprintf("mqedge %s: three brokers in place of an EMQX cluster, mqedge with TLS in front of them, "+
		"%d devices, two hook servers for the brokers' ExHook calls, which mqedge balances, and an agent that announces brokers and hook servers "+
		"by gossip. Everything runs on loopback.", cmp.Or(o.Version, "devel"), fleetSize))
	end := "Ctrl-C ends it."
	if o.Duration > 0 {
		end = fmt.Sprintf("It ends after %v.", max(o.Duration, minDuration))
	}
	if o.Duration > 0 && o.Duration < minDuration {
		end += fmt.Sprintf(" %v is too short for all scenes.", o.Duration)
	}
	return append(lines, end, "",
		"Dashboard: http://"+d.front.adminAddr()+"/",
		"In another terminal:",
		"  "+program()+" top --admin "+d.front.adminAddr(),
		fmt.Sprintf("  mosquitto_sub --cafile %s -h 127.0.0.1 -p %d -t 'demo/#' -v", d.front.caFile, d.front.addr().Port),
		"")
}

// program is what starts mqedge in any folder: its name if it is in the PATH, otherwise its path.
func program() string {
	path, err := os.Executable()
	if err != nil {
		return "mqedge"
	}
	name := filepath.Base(path)
	if found, err := exec.LookPath(name); err == nil && found == path {
		return name
	}
	return path
}
