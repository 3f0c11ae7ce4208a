package upgrade

import (
	"strings"
	"testing"
)

func TestAnUpgradeThatWouldEndTheContainerIsRefused(t *testing.T) {
	for _, c := range []struct {
		name      string
		p         parentage
		successor bool
		want      string
	}{
		{"process 1", parentage{pid: 1, inContainer: true}, false, "mqedge is process 1"},
		{"under docker run --init", parentage{pid: 7, parent: 1, inContainer: true, parentName: "docker-init"}, false, `("docker-init")`},
		{"under a shell as entrypoint", parentage{pid: 7, parent: 1, inContainer: true, parentName: "sh"}, false, `("sh")`},
		{
			"under podman's init with its socket", parentage{pid: 7, parent: 1, inContainer: true, parentName: "catatonit", notifySocket: true},
			false, "catatonit",
		},
		{"in a pod that shares processes", parentage{pid: 7, inContainer: true}, false, "from outside"},
		{"with the host's processes", parentage{pid: 700, parent: 600, parentName: "containerd-shim"}, false, "main process of a container"},
		{"under systemd", parentage{pid: 700, parent: 1, parentName: "systemd", notifySocket: true}, false, ""},
		{"under systemd in a container", parentage{pid: 70, parent: 1, inContainer: true, parentName: "systemd", notifySocket: true}, false, ""},
		{"under a systemd whose name is hidden", parentage{pid: 70, parent: 1, inContainer: true, notifySocket: true}, false, ""},
		{"under the init of a host", parentage{pid: 700, parent: 1, parentName: "anything"}, false, ""},
		{"under a shell", parentage{pid: 700, parent: 600, inContainer: true, parentName: "bash"}, false, ""},
		{"adopted by process 1 after an upgrade", parentage{pid: 70, parent: 1, inContainer: true, parentName: "sh"}, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := c.p.check(c.successor)
			if c.want == "" && err != nil {
				t.Error(err)
			}
			if c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%v; want %q", err, c.want)
			}
		})
	}
}
