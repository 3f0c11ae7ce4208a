package demo

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/mqedge/mqedge/internal/shellword"
)

func (d *demo) greeting() []string {
	o := d.options
	lines := wrap("", fmt.Sprintf("mqedge %s: three brokers in place of an EMQX cluster, mqedge with TLS in front of them, "+
		"%d devices, two hook servers for the brokers' ExHook calls, which mqedge balances, and an agent that announces brokers and hook servers "+
		"by gossip. Everything runs on loopback.", cmp.Or(o.Version, "devel"), fleetSize))
	end := "The scenes take half a minute. A playground follows, until you press Ctrl-C."
	if o.Duration > 0 {
		end = fmt.Sprintf("It ends after %v.", max(o.Duration, minDuration))
	}
	if o.Duration > 0 && o.Duration < minDuration {
		end += fmt.Sprintf(" %v is too short for all scenes.", o.Duration)
	}
	return append(lines, end, "", "Dashboard: "+d.front.dashboard(), "In another terminal:", d.adminCommand("top"), d.subscriberCommand(), "")
}

// adminCommand returns an indented command of mqedge for the demo's edge.
func (d *demo) adminCommand(arguments string) string {
	return fmt.Sprintf("  %s %s --admin %s", shellword.Quote(program()), arguments, d.front.adminAddr())
}

// subscriberCommand returns an indented command that prints the devices' messages.
func (d *demo) subscriberCommand() string {
	return fmt.Sprintf("  mosquitto_sub --cafile %s -h 127.0.0.1 -p %d -t 'demo/#' -v", shellword.Quote(d.front.caFile), d.front.addr().Port)
}

// program returns the command that starts mqedge from any directory: its name if it is in the PATH, otherwise its path.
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
