package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

const (
	dependentsHeading = "What else depends on the old proxy"
	siteWithVirtualIP = "stream { server { listen 8883; allow 192.0.2.0/24; deny all; proxy_pass 192.0.2.21:1883; } }\n"

	// The usual `killall -0 nginx` would find the processes of other hosts, and track_process does not work in a network namespace.
	nginxCheck = "/usr/bin/test -e /var/log/nginx/pid"
)

// virtualIPHost is a host on which keepalived checks nginx, and mqedge waits for the port.
type virtualIPHost struct {
	guideHost
	keepalived keepalived
	edge       *edge
}

func TestLongTheMigrationGuideKeepsTheVirtualIPThroughTheSwitchAndTheRollback(t *testing.T) {
	t.Parallel()
	devices, pair := startNginxPair(t, "vip-switch")
	for _, h := range pair {
		h.changeCheck(quotedInGuide(t, dependentsHeading, "mqedge-check"), dependentsHeading)
		h.retireNginx()
		h.wantNoFault()
		devices.awaitServed(sharedAddress)
	}
	for _, h := range pair {
		h.returnToNginx(siteWithVirtualIP)
		h.changeCheck(nginxCheck, "Rollback")
		h.stopEdge()
		h.wantNoFault()
		devices.awaitServed(sharedAddress)
	}
}

func TestLongKeepalivedDropsTheVirtualIPIfItChecksTheRetiredProgram(t *testing.T) {
	t.Parallel()
	_, pair := startNginxPair(t, "vip-stale")
	switched, rolledBack := pair[0], pair[1]
	switched.retireNginx()
	switched.awaitFault()

	rolledBack.changeCheck(quotedInGuide(t, dependentsHeading, "mqedge-check"), dependentsHeading)
	rolledBack.retireNginx()
	rolledBack.awaitSharedIP()
	rolledBack.returnToNginx(siteWithVirtualIP)
	rolledBack.stopEdge()
	rolledBack.awaitFault()
}

// startNginxPair takes both hosts to step 3 of the guide. The first one has the virtual IP.
func startNginxPair(t *testing.T, name string) (devices *host, pair []virtualIPHost) {
	for _, program := range []string{"nginx", "unshare", "hostname", "ss"} {
		testneed.Program(t, program)
	}
	p := newEdgePair(t, name)
	serveFake(t, p.others.listen("0.0.0.0:1883"), acknowledge)
	hosts := newGuideHosts(t, p.a.of)
	for i, file := range []string{"host-a.conf", "host-b.conf"} {
		h := virtualIPHost{guideHost: hosts[i]}
		h.openToAllUsers()
		h.startNginx(siteWithVirtualIP)
		h.write("/var/log/checks", "")
		must.Succeed(t, os.Chmod(h.localize("/var/log/checks"), 0o666))
		writeProgram(t, filepath.Join(h.root, "counted"), []byte(h.localize("#!/bin/sh\necho >> /var/log/checks\nexec \"$@\"\n")))
		h.keepalived = p.startKeepalivedWith(h.host, h.withCheck(filepath.Join(keepalivedFiles, file), nginxCheck))
		p.a.awaitSharedIP()
		h.importNginx()
		h.edge = h.startService("mqedge.yaml")
		h.console().await("mqedge status")
		pair = append(pair, h)
	}
	return p.others, pair
}

// withCheck returns a configuration of keepalived with another check, whose runs are counted.
func (h virtualIPHost) withCheck(file, check string) string {
	check = strings.ReplaceAll(check, "/var/log/", h.localize("/var/log/"))
	line := fmt.Sprintf(`script "%s/counted %s"`, h.root, check)
	return regexp.MustCompile(`script ".*"`).ReplaceAllLiteralString(string(mustRead(h.t, file)), line)
}

// changeCheck edits keepalived's file, and applies it with the command from a section of the guide.
func (h virtualIPHost) changeCheck(check, heading string) {
	k := h.keepalived
	mustWrite(h.t, k.file, []byte(h.withCheck(k.file, check)))
	reloads := func() int { return strings.Count(k.log.String(), "considered successful on reload") }
	before := reloads()
	command := quotedInGuide(h.t, heading, " keepalived")
	h.console().run(replaceAll(h.t, command, map[string]string{"systemctl reload keepalived": fmt.Sprint("kill -HUP ", k.pid)}))
	eventually(h.t, func() string {
		if reloads() == before {
			return "keepalived has not reloaded"
		}
		return ""
	})
	h.wantNoFault()
}

func (h virtualIPHost) stopEdge() {
	h.edge.signal(syscall.SIGTERM)
	expectExit(h.edge, 0)
}

// wantNoFault waits for more checks than keepalived needs to give up the address. It does not ask which host has the address, because a
// stalled host would lose it too.
func (h virtualIPHost) wantNoFault() {
	h.t.Helper()
	want := len(h.read("/var/log/checks")) + 4
	eventually(h.t, func() string {
		if len(h.read("/var/log/checks")) < want {
			return "keepalived does not run its check"
		}
		return ""
	})
	if h.hasFailed() {
		h.t.Fatalf("host %d has given up the virtual IP", h.number)
	}
}

func (h virtualIPHost) awaitFault() {
	h.t.Helper()
	eventually(h.t, func() string {
		if !h.hasFailed() || h.hasSharedIP() {
			return fmt.Sprintf("host %d has not given up the virtual IP", h.number)
		}
		return ""
	})
}

// hasFailed ignores the fault with which keepalived starts.
func (h virtualIPHost) hasFailed() bool {
	_, sinceStart, _ := strings.Cut(h.keepalived.log.String(), "Entering BACKUP STATE")
	return strings.Contains(sinceStart, "Entering FAULT STATE")
}
