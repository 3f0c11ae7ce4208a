package maintenance

import (
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// This file has what only commit 021041bf needs. Once that commit is no longer the previous release, delete the file and its uses, and
// call runCommand instead of runMoveCommand. [roleValue].Protocol then tells supported edges from older ones.

// previousReleaseRole is part of the role record. An edge of 021041bf takes a member that lacks one of these flags for too old, so that
// `mqedge kick` with filters, --force, forget, --all-edges, --unless-last and rolling-restart would exit with 4 there.
type previousReleaseRole struct {
	Nodes   bool `json:"nodes"`
	Groups  bool `json:"groups"`
	Force   bool `json:"force"`
	Forget  bool `json:"forget"`
	Find    bool `json:"find"`
	Fitness bool `json:"fitness"`
}

func roleForPreviousRelease() previousReleaseRole {
	return previousReleaseRole{Nodes: true, Groups: true, Force: true, Forget: true, Find: true, Fitness: true}
}

// isPreviousRelease recognises 021041bf, which states no protocol, by the newest of its flags. Without this, it would count as too old.
// The last builds before it have that flag too, and speak the same protocol.
func (r previousReleaseRole) isPreviousRelease() bool { return r.Fitness }

// previousReleaseReport is part of a [Report]. Without it, `mqedge drain --wait` of 021041bf would say that the edge is too old to notice
// lost sessions.
type previousReleaseReport struct {
	NoticesLosses bool `json:"notices_losses,omitempty"` // Always true.
}

// Override marks the result of forcing a move or canceling a rebalance. Without it, --force and --cancel of 021041bf would exit with 4.
type Override struct {
	TooOld []string `json:"too_old"` // Always empty.
}

// runMoveCommand is runCommand for a command that moves clients. If forceOrCancel is set, it also fills [Outcome].Override.
func (c *Coordinator) runMoveCommand(local, forceOrCancel bool, now time.Time, write func(*intent.Book) error) (Outcome, error) {
	o, err := c.runCommand(local, now, write, nil)
	if forceOrCancel {
		o.Override = &Override{TooOld: []string{}}
	}
	return o, err
}

// previousReleaseLaggards is part of [Laggards]. The API of 021041bf documents these lists, so a script may fail without them.
type previousReleaseLaggards struct {
	TooOld       []string `json:"too_old"`        // Always empty.
	TooOldAgents []string `json:"too_old_agents"` // Always empty.
}
