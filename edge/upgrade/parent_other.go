//go:build !linux

package upgrade

func inPIDNamespace() bool { return false }
