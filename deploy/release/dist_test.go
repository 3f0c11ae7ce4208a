//go:build dist

package main

import (
	"cmp"
	"io"
	"log"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
)

const (
	untaggedRelease = "021041bf" // The previous release until there is a tag.
	previousVersion = "0.0.0-previous"
)

// manager has the commands of a package manager.
type manager struct{ format, install, remove, configAfterRemoval string }

var managers = []manager{
	{"deb", "apt-get install -qq --no-install-recommends -o Dpkg::Options::=--force-confold ", "apt-get remove -qq mqedge", "mqedge.yaml"},
	{"rpm", "rpm -U --replacepkgs --nodeps ", "rpm -e mqedge", "mqedge.yaml.rpmsave"}, // rpm does not know Debian's packages
}

// reinstall returns the command that installs the release, even if that is installed already.
func (m manager) reinstall() string {
	if m.format == "deb" {
		return m.install + inDist(".deb") + " --reinstall"
	}
	return m.install + inDist(".rpm")
}

func inDist(extension string) string { return "/dist/" + thisHost().fileName(extension) }

func distVersion(t *testing.T) string {
	return shell(t, "jq -r '.metadata.component.version[1:]' dist/mqedge.cdx.json")
}

// previous returns the program, the unit and the configuration of the previous release, and packages of that program.
func previous(t *testing.T) tree {
	tag := shell(t, "git tag --list 'v[0-9]*' --merged HEAD^ --contains "+untaggedRelease+" --sort -creatordate | head -1")
	dir := t.TempDir()
	shell(t, "git archive "+cmp.Or(tag, untaggedRelease)+" | tar -x -C "+dir)
	r := release{previousVersion, time.Now()}
	old, err := r.compile(dir, thisHost(), static)
	must(t, err)
	shell(t, "dpkg-deb -x ."+inDist(".deb")+" "+dir+"/root; rm -r "+dir+"/root/usr/share")
	usr, err := readTree(dir + "/root/usr")
	must(t, err)
	files := tree{"mqedge": old.data, "mqedge.service": []byte(shell(t, "cat "+dir+"/deploy/systemd/mqedge.service"))}
	files["mqedge.yaml"] = []byte(shell(t, "cat "+dir+"/deploy/packages/mqedge.yaml"))
	for _, m := range managers {
		files["previous."+m.format], err = r.pack(m.format, old.arch, old.with(usr))
		must(t, err)
	}
	return files
}

func TestAPackageInstallsRunsAndIsRemoved(t *testing.T) {
	for _, m := range managers {
		t.Run(m.format, func(t *testing.T) {
			d := boot(t, nil)
			d.run(m.install+inDist("."+m.format), "systemctl enable --now mqedge")
			d.run("stat -c '%U %a' /var/lib/mqedge", "mqedge 750")
			d.run("man -w mqedge-drain; . /usr/share/bash-completion/bash_completion; __load_completion mqedge; complete -p mqedge")
			d.run("systemctl enable --now mqedge.socket mqedge; ps -o user= -C mqedge", "mqedge")
			d.serves(distVersion(t))
			d.run("mqedge version", "RSA signer: OpenSSL 3.")
			d.run("mosquitto_rr -W 60 -p 1884 -t test -e test -m hello", "hello")
			d.run("runuser -u nobody -- mqedge status", "node1")
			d.run("! runuser -u nobody -- mqedge stop 2>&1", "sudo")
			d.run("mqedge reload") // The unit's sandbox must let mqedge find out who calls.

			d.run(enableTLS + "; " + newKey)
			d.run("! systemctl reload mqedge")
			d.await("journalctl -u mqedge -o cat | grep -F '" + shareKey + "'")
			d.run(shareKey + "; systemctl reload mqedge")
			d.await(publish + "first")
			d.run(newKey + "; " + shareKey)
			d.await(publish + "renewed")
			d.run("grep libcrypto /proc/$(pgrep -x mqedge)/maps && ! journalctl -u mqedge | grep libcrypto") // the unit's sandbox allows it

			d.run(m.remove)
			d.run("! pgrep -x mqedge && ! systemctl is-active mqedge.socket && ! find /usr /etc/systemd | grep mqedge")
			d.run("grep drain /etc/mqedge/" + m.configAfterRemoval + "; test -d /var/lib/mqedge")
			if m.format == "deb" {
				d.run("dpkg --purge mqedge; test ! -e /etc/mqedge/mqedge.yaml; test ! -e /var/lib/mqedge; test -e /etc/mqedge/key.pem")
			}
		})
	}
}

func TestAPackageUpgradeKeepsConnectionsAndTheConfiguration(t *testing.T) {
	files := previous(t)
	for _, m := range managers {
		t.Run(m.format, func(t *testing.T) {
			d := boot(t, files)
			d.run(m.install + "/test/previous." + m.format)
			d.run("cp /test/mqedge.yaml /etc/mqedge")
			d.run(enableTLS + "; " + newKey + "; " + shareKey + "; systemctl enable --now mqedge")
			d.serves(previousVersion)
			stayed := d.subscribe()
			d.run(m.install+inDist("."+m.format), "has taken over")
			d.serves(distVersion(t))
			stayed()
			d.run("grep drain /etc/mqedge/mqedge.yaml; systemctl is-enabled mqedge")

			again := m.reinstall()
			if m.format == "rpm" { // config and noreplace: also if the default file changes
				d.run("rpm -q --qf '[%{FILENAMES} %{FILEFLAGS:fflags}\\n]' mqedge | grep -x '/etc/mqedge/mqedge.yaml cn'")
			}
			d.run("echo 'nonsense: 1' >>/etc/mqedge/mqedge.yaml; "+again, "NOT RUNNING", "nonsense")
			stayed()
			d.run("sed -i /nonsense/d /etc/mqedge/mqedge.yaml; "+again, "has taken over")
			stayed()
			d.run("systemctl stop mqedge; " + again + "; ! systemctl is-active mqedge")
		})
	}
}

func TestAServiceWithItsOwnUnitUpgradesFromAnArchiveAndChangesToAPackage(t *testing.T) {
	files := previous(t)
	for _, m := range managers {
		t.Run(m.format, func(t *testing.T) {
			d := boot(t, files)
			d.run("cd /test; cp mqedge /usr/local/bin; cp mqedge.service /etc/systemd/system; mkdir /etc/mqedge; cp mqedge.yaml /etc/mqedge")
			d.run(enableTLS + "; " + newKey + "; groupadd -rf ssl-cert; chgrp ssl-cert key.pem; chmod g+r key.pem")
			d.run(`printf '[Service]\nSupplementaryGroups=ssl-cert\n' | install -Dm 644 /dev/stdin /etc/systemd/system/mqedge.service.d/key.conf`)
			d.run("systemctl enable --now mqedge; install -o mqedge /dev/null /var/lib/mqedge/state")
			d.serves(previousVersion)
			stayed := d.subscribe()
			d.run("tar -C /usr/local -xzf " + inDist(".tar.gz") + "; systemctl kill --kill-whom=main -s USR2 mqedge")
			d.serves(distVersion(t))
			stayed()

			d.run(m.install+inDist("."+m.format), "your own unit")
			d.run("systemctl reload mqedge; " + m.remove)
			stayed()
			if m.format == "rpm" {
				d.run("cd /etc/mqedge; mv " + m.configAfterRemoval + " mqedge.yaml")
			}

			d.run(m.install + inDist("."+m.format))
			d.run("rm /usr/local/bin/mqedge /{etc,usr/local/lib}/systemd/system/mqedge.service")
			d.run("systemctl reenable mqedge && systemctl restart mqedge; ps -o user=,args= -C mqedge", "/usr/bin/mqedge run")
			d.run("test ! -L /var/lib/mqedge; stat -c %U /var/lib/mqedge/state", "mqedge")
			d.run(publish + "packaged")
		})
	}
}

func TestTheServiceReadsAndRenewsAKeyThatOnlyRootCanRead(t *testing.T) {
	for _, way := range []struct{ name, prefix, install string }{
		{"package", "/usr", "dpkg -i " + inDist(".deb")},
		{"archive", "/usr/local", "tar -C /usr/local -xzf " + inDist(".tar.gz") + "; install -Dm 644 -t /etc/mqedge /usr/local/share/mqedge/mqedge.yaml"},
	} {
		t.Run(way.name, func(t *testing.T) {
			d := boot(t, nil)
			d.run(way.install)
			d.run(enableTLS + "; " + newKey + "; chmod 700 /etc/mqedge")
			d.run("install -Dm 644 -t /etc/systemd/system/mqedge.service.d " + way.prefix + "/share/mqedge/root-keys.conf")
			d.run("systemctl daemon-reload && systemctl restart mqedge")
			stayed := d.subscribe()
			d.run("mqedge upgrade; systemctl reload mqedge")
			d.await("journalctl -u mqedge | grep msg=reloaded")
			d.run(newKey+"; stat -c '%U:%G %a' key.pem", "root:root 600")
			d.await(publish + "renewed")
			stayed()
		})
	}
}

func TestTheImageLoadsAndServes(t *testing.T) {
	image := repository + ":" + distVersion(t)
	shell(t, "docker load -i ."+inDist(".docker.tar"), image)
	defer shell(t, "docker rmi "+image)
	t.Log(shell(t, ".ci/container "+image, "mqedge "+distVersion(t)+" "))
}

// The registry is on loopback. The command is that of the release workflow.
func TestARegistryServesTheImagesOfBothArchitectures(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	image := server.Listener.Addr().String() + "/mqedge"
	shell(t, "skopeo copy --all --dest-tls-verify=false oci-archive:dist/mqedge.oci.tar docker://"+image)
	for arch, emulator := range map[string]string{"amd64": "qemu-x86_64", "arm64": "qemu-aarch64"} {
		if arch == runtime.GOARCH {
			emulator = ""
		}
		program := t.TempDir() + "/mqedge"
		id := shell(t, "docker create --platform linux/"+arch+" "+image+" 2>/dev/null")
		shell(t, "docker inspect -f '{{.Config.Healthcheck.Test}}' "+id, "/mqedge health")
		shell(t, "docker cp "+id+":/mqedge "+program+"; docker rm "+id+"; docker rmi "+image)
		t.Log(shell(t, emulator+" "+program+" version", distVersion(t), "linux/"+arch))
	}
}

func TestABuildInAnotherDirectoryIsIdentical(t *testing.T) {
	dir := t.TempDir()
	shell(t, "umask 077; git clone --quiet --shared . "+dir+"; TZ=Asia/Tokyo make -C "+dir+" release VERSION="+distVersion(t))
	t.Log(shell(t, "cd dist; sha256sum -c "+dir+"/dist/SHA256SUMS"))
}
