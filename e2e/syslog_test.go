package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// rsyslog is a real server. It writes the fields that it has parsed into a file.
type rsyslog struct {
	program, dir, address string
}

func newRsyslog(t *testing.T) *rsyslog {
	dir, err := os.MkdirTemp("", "syslog") // the path of a socket is short
	must.Succeed(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	r := &rsyslog{program: filepath.Join(t.TempDir(), "rsyslogd"), dir: dir, address: testport.ReserveWithUDP(t)}
	// Ubuntu's AppArmor profile keeps the installed program out of temporary directories. It applies by path, so not to a copy.
	writeProgram(t, r.program, mustRead(t, testneed.Program(t, "rsyslogd")))
	host, port, _ := strings.Cut(r.address, ":")
	mustWrite(t, r.path("conf"), fmt.Appendf(nil, `
module(load="imudp")
module(load="imptcp")
module(load="imuxsock" SysSock.Use="off")
input(type="imudp" address="%[2]s" port="%[3]s")
input(type="imptcp" address="%[2]s" port="%[3]s")
input(type="imuxsock" socket="%[1]s/usual")
input(type="imuxsock" socket="%[1]s/modern" UseSpecialParser="off")
template(name="fields" type="string" string="%%app-name%%|%%syslogfacility-text%%.%%syslogseverity-text%%|%%msgid%%|%%msg%%\n")
action(type="omfile" file="%[1]s/lines" template="fields")
`, dir, host, port))
	return r
}

func (r *rsyslog) path(name string) string { return filepath.Join(r.dir, name) }

func (r *rsyslog) start(t *testing.T) (stop func()) {
	cmd := exec.Command(r.program, "-n", "-f", r.path("conf"), "-i", "NONE")
	must.Succeed(t, cmd.Start())
	stop = sync.OnceFunc(func() { cmd.Process.Kill(); cmd.Wait() })
	t.Cleanup(stop)
	return stop
}

func (r *rsyslog) await(t *testing.T, words ...string) {
	t.Helper()
	eventually(t, func() string {
		text, _ := os.ReadFile(r.path("lines"))
		for line := range strings.Lines(string(text)) {
			if containsAll(line, words) {
				return ""
			}
		}
		return fmt.Sprintf("rsyslog has no line with %q in\n%s", words, text)
	})
}

func withSyslog(node *fake, keys string) string {
	return fmt.Sprintf(`
log: {syslog: {%[1]s}}
access_log: {syslog: {%[1]s, facility: local3}}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx}
upstreams:
  emqx: {endpoints: %s}
`, keys, endpoints(node.address()))
}

func TestRsyslogUnderstandsBothLogsOverEveryTransport(t *testing.T) {
	t.Parallel()
	testneed.Program(t, "rsyslogd")
	node, server := startFake(t, acknowledge), newRsyslog(t)
	server.start(t)
	e := start(t, withSyslog(node, "address: tcp://"+server.address))
	server.await(t, "mqedge|daemon.info|process|", "serving")
	for i, test := range []struct{ address, format, id string }{
		{"udp://" + server.address, "rfc5424", "access"}, {"udp://" + server.address, "rfc3164", "-"},
		{"tcp://" + server.address, "rfc5424", "access"}, {"tcp://" + server.address, "rfc3164", "-"},
		{server.path("modern"), "rfc5424", "access"}, {server.path("usual"), "rfc3164", "-"},
	} {
		tag := fmt.Sprint("edge", i)
		e.reload(withSyslog(node, fmt.Sprintf("address: %s, format: %s, tag: %s", test.address, test.format, tag)))
		mustConnect(t, e.addr("mqtt"), nil, "of-"+tag).Close()
		server.await(t, tag+"|daemon.info|", "reloaded")
		server.await(t, tag+"|local3.info|"+test.id+"|", `"mqtt_client_id":"of-`+tag+`"`)
	}
	e.configure("wrong: file")
	e.hup()
	server.await(t, "|daemon.err|", "reload failed")
	if text := e.stdout.String(); text != "" {
		t.Errorf("the access log is on stdout, too: %s", text)
	}
}

func TestLogsWaitWhileTheSyslogServerIsDown(t *testing.T) {
	t.Parallel()
	testneed.Program(t, "rsyslogd")
	node, server := startFake(t, acknowledge), newRsyslog(t)
	e := start(t, withSyslog(node, "address: tcp://"+server.address))
	e.awaitLog("log.syslog: cannot send", server.address, "start the syslog server")
	for _, id := range []string{"before-its-start", "during-its-restart"} {
		mustConnect(t, e.addr("mqtt"), nil, id).Close()
		stop := server.start(t)
		server.await(t, "serving")
		server.await(t, id)
		stop()
	}
	e.signal(syscall.SIGTERM)
	if code := e.exit(); code != 0 {
		t.Errorf("ended with %d", code)
	}
}
