package doctor

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/doctor/systemctl"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAnAgentIsNotMistakenForTheEdgeBesideIt(t *testing.T) {
	const text, edgePID, admin = `gossip: {bind: "127.0.0.1:0", announce: [{service: emqx, address: ":1883"}]}`, 7, "127.0.0.1:9901"
	file := filepath.Join(t.TempDir(), "agent.yaml")
	must.Succeed(t, os.WriteFile(file, []byte(text), 0o644))
	h := &Host{
		OpenFiles: OpenFiles{Hard: recommendedFileLimit, PID: edgePID},
		Processes: []Process{{PID: edgePID, Name: mqedgeName}},
		Sockets:   []Socket{{Local: netip.MustParseAddrPort(admin), Listen: true, PID: edgePID}},
		Binds:     map[string]error{admin: syscall.EADDRINUSE},
	}
	agent := systemctl.Unit{"Id": "mqedge-agent.service", "LimitNOFILE": "1024"}
	ReadRunner(h, Runner{Unit: agent, Others: map[int]string{edgePID: "mqedge"}}, file)
	report := Examine(parse(t, text), h).Text(0)
	for _, want := range []string{"in use by the service mqedge,", "only 1,024 open files", "mqedge-agent.service.d/doctor-files.conf"} {
		if !strings.Contains(report, want) {
			t.Errorf("no %q in\n%s", want, report)
		}
	}
}

func TestTheDropInOfAUnitWithAnEscapedNameIsQuoted(t *testing.T) {
	const dir = `'/etc/systemd/system/mqedge@site\x2da.service.d'`
	r := Runner{Unit: systemctl.Unit{"Id": `mqedge@site\x2da.service`}}
	for _, command := range r.dropIn("files", "LimitNOFILE=1000") {
		if !strings.Contains(command, dir) {
			t.Errorf("command = %s, want it to contain %s", command, dir)
		}
	}
}
