//go:build dist

package main

import (
	"strings"
	"testing"
)

const (
	// initGossip leaves the files of an edge and its agent in /etc/mqedge. Only root can read the keys. Gossip needs an address, and the
	// container has only loopback.
	initGossip = "mkdir -p /etc/mqedge; cd /etc/mqedge; rm -f mqedge.yaml; " +
		"mqedge init --gossip 127.0.0.1 --bind 8884 --offline 1883 >/dev/null; " +
		"sed -i 's/0.0.0.0:794/127.0.0.1:794/' *.yaml"
	shareKeys = "cd /etc/mqedge; chgrp mqedge key.pem gossip.keys; chmod g+r key.pem gossip.keys"
)

// dropIn adds a line to a service.
func (d debian) dropIn(service, line string) {
	d.t.Helper()
	dir := "/etc/systemd/system/" + service + ".service.d"
	d.run("mkdir -p " + dir + `; printf '[Service]\n` + line + `\n' >>` + dir + "/test.conf; systemctl daemon-reload")
}

// doctor checks that doctor prints the texts for a file in /etc/mqedge, and finds as many errors. Taken ports do not count, because root
// in a container cannot see that they belong to the service.
func (d debian) doctor(file string, want ...string) {
	d.t.Helper()
	out := d.run("mqedge doctor --offline /etc/mqedge/"+file+" || test $? = 1", "permissions")
	contains(d.t, strings.Join(strings.Fields(out), " "), want...)
	if got := strings.Count("\n"+out, "\nerror ") - strings.Count(out, " is taken\n"); got != len(want) {
		d.t.Fatalf("doctor has found %d errors, want %d", got, len(want))
	}
}

func TestAPackageUpgradesAndRemovesAnEdgeAndItsAgent(t *testing.T) {
	for _, m := range managers {
		for _, agent := range []string{"mqedge-agent", "copied"} {
			t.Run(m.format+"/"+agent, func(t *testing.T) {
				d := boot(t, nil)
				d.run(m.reinstall(), "systemctl enable --now mqedge-agent")
				d.run("sed s/mqedge.yaml/agent.yaml/ /usr/lib/systemd/system/mqedge.service >/etc/systemd/system/copied.service")
				d.run(initGossip + "; " + shareKeys + "; systemctl enable --now mqedge " + agent)
				d.await(publish + "first")
				stayed := d.subscribe()

				d.run(m.reinstall(), "mqedge: the new version has taken over", agent+": the new version has taken over")
				d.await(`test "$(pgrep -cx mqedge)" = 2`)
				stayed()
				d.run("echo 'nonsense: 1' >>/etc/mqedge/agent.yaml; "+m.reinstall(),
					"mqedge: the new version has taken over", agent+": the new version is installed, but NOT RUNNING", "USR2 "+agent)
				d.run("sed -i /nonsense/d /etc/mqedge/agent.yaml; mqedge upgrade -c /etc/mqedge/agent.yaml; systemctl reload " + agent)
				stayed()

				d.run("systemctl stop " + agent)
				d.await("mqedge members | grep -w stopped")
				d.run("! journalctl -u mqedge -o cat | grep 'endpoint was withdrawn'")
				stayed()

				d.run("systemctl start " + agent + "; " + m.remove)
				d.run("! pgrep -x mqedge && ! find /usr /etc/systemd | grep mqedge")
				if m.format == "deb" {
					d.run("dpkg --purge mqedge; test ! -e /var/lib/mqedge-agent; test -e /etc/mqedge/gossip.keys")
				}
			})
		}
	}
}

func TestAPackageUpgradesALoneAgentUnlessItsUnitWouldStop(t *testing.T) {
	d, again := boot(t, nil), managers[0].reinstall()
	d.run(again + "; " + initGossip + "; " + shareKeys + "; systemctl start mqedge-agent")
	d.run(again+"; ! systemctl is-active mqedge", "mqedge-agent: the new version has taken over")
	d.run("systemctl stop mqedge-agent; systemd-run --unit simple /usr/bin/mqedge run /etc/mqedge/agent.yaml")
	d.run(again+"; systemctl is-active simple", "simple: the new version is installed, but NOT RUNNING", "Type=notify")
}

func TestDoctorFindsWhatThePackagedServicesCannotOpen(t *testing.T) {
	d := boot(t, nil)
	d.run("dpkg -i " + inDist(".deb") + "; " + initGossip)
	d.run("mkdir /var/log/nginx; echo 'access_log: {path: /var/log/nginx/mqtt.log}' >>/etc/mqedge/mqedge.yaml")
	d.doctor("mqedge.yaml", shareKey, "chgrp mqedge /etc/mqedge/gossip.keys", "makes /var/log/nginx read-only: use /var/log/mqedge")
	d.doctor("agent.yaml", "the service mqedge-agent cannot open /etc/mqedge/gossip.keys")
	d.run(shareKeys + "; sed -i s,log/nginx,log/mqedge, mqedge.yaml")
	d.doctor("mqedge.yaml")
	d.run("systemctl start mqedge mqedge-agent")
	d.doctor("mqedge.yaml")
	d.doctor("agent.yaml")

	d.run("groupadd keys; chgrp keys /etc/mqedge/key.pem; chown root: /var/log/mqedge/mqtt.log; ! mqedge upgrade")
	d.doctor("mqedge.yaml", "usermod -aG keys mqedge", "cannot open /var/log/mqedge/mqtt.log")
	d.run("usermod -aG keys mqedge; rm /var/log/mqedge/mqtt.log; ! mqedge upgrade")
	d.doctor("mqedge.yaml", "systemctl restart mqedge")
	d.run("systemctl restart mqedge")
	d.doctor("mqedge.yaml")

	d.run("chown mqedge /var/log/nginx; sed -i s,log/mqedge,log/nginx, /etc/mqedge/mqedge.yaml")
	d.dropIn("mqedge", "ReadWritePaths=/var/log/nginx")
	d.run("systemctl restart mqedge")
	d.doctor("mqedge.yaml")

	d.run("groupadd docker; systemd-run --socket-property={ListenStream=/run/engine.sock,SocketGroup=docker,SocketMode=660} sleep infinity")
	d.run(`sed -i '/^gossip:/a\  docker: {socket: /run/engine.sock}' /etc/mqedge/agent.yaml; systemctl stop mqedge-agent`)
	d.doctor("agent.yaml", "SupplementaryGroups=docker to [Service] with systemctl edit mqedge-agent")
	d.dropIn("mqedge-agent", "SupplementaryGroups=docker")
	d.doctor("agent.yaml")
}

func TestDoctorFindsWhatADynamicUserCannotOpen(t *testing.T) {
	d := boot(t, nil)
	d.run("tar -C /usr/local -xzf " + inDist(".tar.gz") + "; " + initGossip)
	d.run("echo 'access_log: {path: /var/log/mqedge/mqtt.log}' >>/etc/mqedge/mqedge.yaml")
	const remedy = "SupplementaryGroups=ssl-cert to [Service] with systemctl edit mqedge-agent"
	d.doctor("agent.yaml", remedy)
	d.run("! systemctl start mqedge-agent && systemctl stop mqedge-agent")
	d.await("journalctl -u mqedge-agent -o cat | grep -F '" + remedy + "'")

	d.run("cd /etc/mqedge; groupadd -rf ssl-cert; chgrp ssl-cert gossip.keys; chmod g+r gossip.keys")
	d.dropIn("mqedge-agent", "SupplementaryGroups=ssl-cert")
	d.doctor("mqedge.yaml", "cannot open /etc/mqedge/key.pem", "cannot open /etc/mqedge/gossip.keys")
	d.run("install -Dm 644 -t /etc/systemd/system/mqedge.service.d /usr/local/share/mqedge/root-keys.conf; systemctl daemon-reload")
	for _, verb := range []string{"stop", "start"} {
		d.run("systemctl reset-failed; systemctl " + verb + " mqedge mqedge-agent")
		d.doctor("mqedge.yaml")
		d.doctor("agent.yaml")
	}
	d.await(publish + "served")

	d.run("mv /etc/mqedge/key.pem /root; ln -s /root/key.pem /etc/mqedge; ! mqedge upgrade")
	d.doctor("mqedge.yaml", "ProtectHome= in the unit hides /root/key.pem")
}
