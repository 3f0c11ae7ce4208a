package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/doctor"
	"github.com/mqedge/mqedge/cmd/mqedge/doctor/systemctl"
)

// runnerOf finds the service or process that runs a configuration file, or else the service that would. An installed unit does not count
// while the file runs in another way.
func runnerOf(ctx context.Context, file string, processes []doctor.Process) doctor.Runner {
	r := doctor.Runner{Others: make(map[int]string)}
	units, err := systemctl.Services(ctx)
	if err != nil {
		r.Err = fmt.Errorf("systemctl show: %w", err)
	}
	for _, u := range units {
		switch config := configOfUnit(u); {
		case config == "":
		case !isSameFile(config, file):
			r.Others[u.MainPID()] = u.Name()
		case r.Unit == nil || u.MainPID() != 0:
			r.Unit, r.PID = u, u.MainPID()
		}
	}
	if r.PID != 0 {
		return r
	}
	for _, p := range processes {
		if !p.Serves() || !isSameFile(configOfProcess(p, "/proc"), file) {
			continue
		}
		if !isSameFile(fmt.Sprintf("/proc/%d/root", p.PID), "/") {
			return doctor.Runner{} // In a container, the paths mean other files.
		}
		if i := slices.IndexFunc(units, func(u systemctl.Unit) bool { return u.MainPID() == p.PID }); i >= 0 {
			return doctor.Runner{Unit: units[i], PID: p.PID} // The unit has a script or a variable in its command line.
		}
		return doctor.Runner{PID: p.PID}
	}
	return r
}

// configOfUnit returns the configuration file of a service, or "" unless it starts `mqedge run`.
func configOfUnit(u systemctl.Unit) string {
	args := u.Args()
	if len(args) < 2 || filepath.Base(args[0]) != "mqedge" || args[1] != "run" {
		return ""
	}
	return configFromArgs(args[2:], func(file string) string {
		if filepath.IsAbs(file) {
			return file
		}
		return filepath.Join("/", u["WorkingDirectory"], file)
	})
}
