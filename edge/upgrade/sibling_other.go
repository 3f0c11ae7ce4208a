//go:build !linux

package upgrade

import "os/exec"

// startSibling starts an ordinary child. Only systemd, which needs Linux, requires a sibling.
func startSibling(cmd *exec.Cmd) (wait func(), err error) { return startChild(cmd) }
