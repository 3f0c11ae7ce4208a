//go:build dist

package main

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"
)

const (
	debianImage = "mqedge-test-debian:12"
	patience    = 2 * time.Minute

	// newKey replaces certificate and key by new files, as a renewal does. Only root can read the key.
	newKey = "cd /etc/mqedge; rm -f *.pem; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost " +
		"-keyout key.pem -out cert.pem 2>/dev/null; chmod 600 key.pem"
	shareKey  = "chgrp mqedge /etc/mqedge/key.pem && chmod g+r /etc/mqedge/key.pem"
	enableTLS = "sed -i -e 's/^  #/  /' -e '$a drain: {over: 1s}' /etc/mqedge/mqedge.yaml"

	// client trusts only the current certificate.
	client  = " -h localhost -p 8884 --cafile /etc/mqedge/cert.pem -t test"
	publish = "mosquitto_pub" + client + " -q 1 -r -m "
)

// debian is a clean Debian in a container without a network. systemd and a broker run there. The release is in /dist.
type debian struct {
	t  *testing.T
	id string
}

// boot starts a Debian that has these files in /test.
func boot(t *testing.T, files tree) debian {
	t.Helper()
	dir := t.TempDir()
	must(t, files.write(dir))
	shell(t, "deploy/release/testdata/debian "+debianImage)
	shell(t, "CGO_ENABLED=0 go build -trimpath -o "+dir+" ./deploy/standin")
	// The mount gives systemd a control group that it can write to: that of the container.
	d := debian{t, shell(t, `docker run -d --network none --cgroupns private --cap-add SYS_ADMIN --cap-add DAC_READ_SEARCH \
		--security-opt apparmor=unconfined -e container=docker --tmpfs /run -v "$PWD/dist:/dist:ro" -v `+dir+":/test:ro "+debianImage+
		` sh -c 'mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec /usr/lib/systemd/systemd --unit=basic.target --log-target=journal'`)}
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := d.try("journalctl -n 40 -u mqedge -u mqedge-agent -u subscriber")
			t.Log(out)
		}
		shell(t, "docker rm -f "+d.id)
	})
	d.await("systemctl is-active basic.target")
	d.run("systemctl start dbus; systemd-run --quiet --unit broker /test/standin")
	d.await("journalctl -u broker | grep 'in place of EMQX'")
	return d
}

func (d debian) try(commands string) (string, error) {
	out, err := exec.Command("docker", "exec", "-e", "DEBIAN_FRONTEND=noninteractive", d.id, "bash", "-ec", "exec 2>&1; "+commands).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// run runs commands that must succeed and print these texts.
func (d debian) run(commands string, want ...string) string {
	d.t.Helper()
	out, err := d.try(commands)
	d.t.Logf("# %s\n%s", commands, out)
	must(d.t, err)
	contains(d.t, out, want...)
	return out
}

// await repeats commands until they succeed.
func (d debian) await(commands string) {
	d.t.Helper()
	began := time.Now()
	for range time.Tick(200 * time.Millisecond) {
		out, err := d.try(commands)
		if err == nil {
			d.t.Logf("# %s\n%s", commands, out)
			return
		}
		if time.Since(began) > patience {
			d.t.Fatalf("%s: %v\n%s", commands, err, out)
		}
	}
}

// subscribe connects a client by TLS. The result checks that it still gets messages on its first connection.
func (d debian) subscribe() (stayed func()) {
	d.t.Helper()
	d.run("systemd-run --quiet --unit subscriber stdbuf -oL mosquitto_sub -d" + client)
	messages := 0
	stayed = func() {
		d.t.Helper()
		messages++
		message := fmt.Sprint("message-", messages)
		d.run(publish + message)
		d.await("journalctl -u subscriber -o cat | grep -x " + message)
		if n := d.run("journalctl -u subscriber | grep -c 'sending CONNECT'"); n != "1" {
			d.t.Fatalf("the client has connected %s times", n)
		}
	}
	stayed()
	return stayed
}

// serves waits until a process of this version answers, and no other is left.
func (d debian) serves(version string) {
	d.t.Helper()
	d.await("mqedge status | grep -F 'mqedge " + version + ",'")
	d.await(`test "$(pgrep -cx mqedge)" = 1`)
}
