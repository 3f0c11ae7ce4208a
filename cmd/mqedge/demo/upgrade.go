package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/cmd/mqedge/terminal"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/tokenfile"
)

// childConfig is the configuration of the edge that is upgraded. Its argument is the address of a node. It has a token, because a
// sandbox such as gVisor cannot tell it that the demo runs as its own user.
const childConfig = `admin: {bind: "127.0.0.1:0", token_file: token}
state_file: state.json
listeners:
  mqtts:
    bind: 127.0.0.1:0
    upstream: emqx
    tls: {certificates: [{cert_file: cert.pem, key_file: key.pem}]}
upstreams:
  emqx: {send_proxy: v2, endpoints: [{address: %q}]}
`

var loggedAdminAddress = regexp.MustCompile(`http://(127\.0\.0\.1:\d+)/`)

// upgrade upgrades an edge in a child process, because an upgrade ends the process of the edge.
func (d *demo) upgrade(ctx context.Context) {
	if !d.hasUpgrade() {
		return
	}
	kept, err := d.upgradeChild(ctx)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.recordPromise(&d.promises.upgrade, false, "%v", err)
		d.screen.logf("The upgrade failed: %v", err)
		return
	}
	d.recordPromise(&d.promises.upgrade, kept == clusterDevices, "%d of %d kept their TLS connection", kept, clusterDevices)
	d.screen.logf("The old process has ended. %d of %d devices still get their messages on the same connection.", kept, clusterDevices)
}

// upgradeChild starts an edge, connects devices, upgrades the edge, and counts the devices that have kept their connection.
func (d *demo) upgradeChild(ctx context.Context) (kept int, err error) {
	nodes, stop, err := startNodes(1)
	if err != nil {
		return 0, err
	}
	defer stop()
	dir, err := os.MkdirTemp("", "mqedge-demo-*")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := writeChildFiles(dir, nodes[0].Addr(), d.front.keyPair); err != nil {
		return 0, err
	}
	c, err := startChild(d.options.Program, dir)
	if err != nil {
		return 0, err
	}
	defer c.close()
	client, address, err := c.await(ctx)
	if err != nil {
		return 0, err
	}
	devices, disconnect, err := connectDevices(ctx, address, d.front.roots)
	defer disconnect()
	if err != nil {
		return 0, err
	}
	d.screen.logf("A second edge runs as process %d, with %d devices. It is upgraded, as by `mqedge upgrade`.", c.pid, clusterDevices)
	if _, err := terminal.Upgrade(ctx, client, nil, func(string) {}); err != nil {
		return 0, err
	}
	if !pollUntil(ctx, timeout, c.hasEnded) {
		return 0, errors.New("the old process still runs")
	}
	return countEchoes(devices), nil
}

func writeChildFiles(dir, node string, pair certs.KeyPair) error {
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "mqedge.yaml"), fmt.Appendf(nil, childConfig, node), 0o600),
		os.WriteFile(filepath.Join(dir, "token"), []byte(rand.Text()), 0o600),
		os.WriteFile(filepath.Join(dir, "cert.pem"), pair.CertPEM, 0o600),
		os.WriteFile(filepath.Join(dir, "key.pem"), pair.KeyPEM, 0o600),
	)
}

// child is a process of mqedge run. It leads a process group, which also contains its successor.
type child struct {
	pid     int
	logFile string
	ended   chan struct{} // closed when the first process has ended
	output  *os.File      // reaches its end when all processes have ended
}

func startChild(program, dir string) (*child, error) {
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	output, stdout, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdout.Close()
	cmd := exec.Command(program, "run", filepath.Join(dir, "mqedge.yaml"))
	cmd.Env = []string{} // Variables of a service manager are not meant for this process.
	cmd.Stdout, cmd.Stderr = stdout, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, output.Close())
	}
	c := &child{pid: cmd.Process.Pid, logFile: log.Name(), ended: make(chan struct{}), output: output}
	go func() {
		defer close(c.ended)
		_ = cmd.Wait() // The devices show whether the upgrade has worked.
	}()
	return c, nil
}

// await waits until the edge serves, and returns a client of its admin address and the address of its listener.
func (c *child) await(ctx context.Context) (*admin.Client, *net.TCPAddr, error) {
	var log []byte
	pollUntil(ctx, timeout, func() bool {
		ended := c.hasEnded()
		log, _ = os.ReadFile(c.logFile)
		return ended || loggedAdminAddress.Match(log)
	})
	found := loggedAdminAddress.FindSubmatch(log)
	if found == nil {
		return nil, nil, fmt.Errorf("the second edge did not start: %s", log)
	}
	client := admin.NewClient(string(found[1]))
	token, err := tokenfile.Read(filepath.Join(filepath.Dir(c.logFile), "token"))
	if err != nil {
		return nil, nil, err
	}
	client.Token = token
	status, err := client.Status(ctx)
	if err != nil {
		return nil, nil, err
	}
	if len(status.Listeners) == 0 {
		return nil, nil, errors.New("the second edge has no listener")
	}
	address, err := net.ResolveTCPAddr("tcp", status.Listeners[0].Addresses[0])
	return client, address, err
}

func (c *child) hasEnded() bool {
	select {
	case <-c.ended:
		return true
	default:
		return false
	}
}

// close kills the process and its successor, and waits for both.
func (c *child) close() {
	_ = syscall.Kill(-c.pid, syscall.SIGKILL) // It fails if both have ended.
	<-c.ended
	_, _ = io.Copy(io.Discard, c.output)
	_ = c.output.Close()
}
