package upgrade

import "os"

// hostNamespace is the host's PID namespace on every Linux: PROC_PID_INIT_INO.
const hostNamespace = "pid:[4026531836]"

func inPIDNamespace() bool {
	name, err := os.Readlink("/proc/self/ns/pid")
	return err == nil && name != hostNamespace
}
