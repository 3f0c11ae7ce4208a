package doctor

import (
	"fmt"

	"github.com/mqedge/mqedge/internal/numtext"
)

// emqxFiles is the recommended limit of open files for EMQX. It is systemd's default hard limit, which a rootless Docker Engine cannot exceed.
const emqxFiles = 524288

// emqxOpenFiles finds EMQX nodes with a low limit of open files. The soft limit counts, because EMQX, unlike mqedge, does not raise it.
func emqxOpenFiles(s subject) []Finding {
	var inContainers, onHost []string
	for _, p := range s.host.Processes {
		isLow := p.MaxFiles != 0 && p.MaxFiles < lowFileLimit
		if !p.isEMQX() || !isLow {
			continue
		}
		limit := numtext.Grouped(p.MaxFiles)
		if p.Container == "" {
			onHost = append(onHost, fmt.Sprintf("%s: %s open files", p, limit))
		} else {
			inContainers = append(inContainers, fmt.Sprintf("%s in container %s: %s open files", p, s.host.containerName(p.Container), limit))
		}
	}
	const harm = "Each client needs one open file, and a node that has none left does not answer new connections. "
	var out []Finding
	if inContainers != nil {
		out = append(out, Finding{
			Severity: Warning, What: "EMQX runs in a container with a low limit of open files",
			Why: harm + "Drain the node, and recreate its container with a higher limit. In Compose, set ulimits.nofile. " +
				"In Kubernetes, run ulimit -n in the container's args.",
			Details:  inContainers,
			Commands: []string{fmt.Sprintf("docker run --ulimit nofile=%d …", emqxFiles)},
		})
	}
	if onHost != nil {
		out = append(out, Finding{
			Severity: Warning, What: "EMQX runs with a low limit of open files",
			Why: harm + fmt.Sprintf("Set LimitNOFILE=%d in its systemd unit, or run ulimit -n %[1]d in the shell that starts it. "+
				"Then drain the node and restart it.", emqxFiles),
			Details: onHost,
		})
	}
	return out
}
