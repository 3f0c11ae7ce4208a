package doctor

import (
	"cmp"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/doctor/systemctl"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/permission"
)

// The bits of capabilities(7).
const (
	capDACOverride   = 1 << 1
	capDACReadSearch = 1 << 2
)

// Runner is the systemd service or the process that runs the configuration file. A host may run several files, such as an edge's and an
// agent's.
type Runner struct {
	Unit   systemctl.Unit // It is nil if no service has the file.
	PID    int            // It is 0 if no process runs the file.
	Others map[int]string // The services of mqedge that run other files, by their main process.
	Err    error          // Why the service or its user is not known.
}

func (r Runner) exists() bool { return r.Unit != nil || r.PID != 0 }

// service returns the name of the service for remedies.
func (r Runner) service() string { return cmp.Or(r.Unit.Name(), mqedgeName) }

// ReadRunner adds the facts that depend on who runs the configuration file, whose path must be absolute.
func ReadRunner(h *Host, r Runner, file string) {
	h.Runner = r
	if !r.exists() {
		return
	}
	var atNextStart, running *permission.Account
	if r.Unit != nil {
		h.OpenFiles = OpenFiles{Hard: r.Unit.MaxFiles(), Service: r.service()}
		if account, err := r.Unit.Account(); err == nil {
			atNextStart = &account
		} else {
			h.Runner.Err = err
		}
	}
	if r.PID != 0 {
		dir := filepath.Join("/proc", strconv.Itoa(r.PID))
		_, hard := parseOpenFiles(readText(dir, "limits"))
		h.OpenFiles = OpenFiles{Hard: hard, PID: r.PID}
		running = parseAccount(readText(dir, "status"), r.service())
	}
	for path := range h.Folders {
		if own := r.Unit.OwnDirectory(path); isMissing(own) && (path == own || filepath.Dir(path) == own) {
			delete(h.Folders, path) // The first start creates it.
		}
	}
	if !h.Root {
		return
	}
	for _, f := range append([]configs.FileUse{{Key: "the configuration", Path: file}}, configs.Files(file)...) {
		h.readDenial(f, atNextStart, running)
	}
}

// parseAccount returns the account in /proc/PID/status, or nil if the process has ended.
func parseAccount(status, service string) *permission.Account {
	if status == "" {
		return nil
	}
	a := &permission.Account{Service: service}
	for line := range strings.Lines(status) {
		key, values, _ := strings.Cut(line, ":")
		for value := range strings.FieldsSeq(values) {
			id, _ := strconv.Atoi(value)
			switch key {
			case "Uid": // The last of the four ids applies to files.
				a.UID = id
			case "Gid":
				a.GID = id
			case "Groups":
				a.Groups = append(a.Groups, id)
			case "CapEff":
				set, _ := strconv.ParseUint(value, 16, 64)
				a.ReadsAll, a.WritesAll = set&capDACReadSearch != 0, set&capDACOverride != 0
			}
		}
	}
	return a
}
