package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	// `make release test-release VERSION=…` must not pass its version to the builds of tests.
	os.Unsetenv("MAKEFLAGS")
	os.Unsetenv("VERSION")
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shell runs commands that must succeed and print these texts.
func shell(t *testing.T, commands string, want ...string) string {
	t.Helper()
	out, err := output(nil, "bash", "-euc", "exec 2>&1; "+commands)
	must(t, err)
	contains(t, out, want...)
	return out
}

func contains(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Fatalf("%q is missing in:\n%s", w, text)
		}
	}
}

func TestAReleaseNeedsAVersionAndADate(t *testing.T) {
	for _, bad := range [][2]string{{"", "1"}, {"1.2", "1"}, {"01.2.3", "1"}, {"1.2.3+x", "1"}, {"1.2.3-4-gabc", "1"}, {"1.2.3", ""}} {
		if _, err := newRelease(bad[0], bad[1]); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestAReleaseHasItsVersionEverywhereAndDoesNotDependOnTheHost(t *testing.T) {
	r, err := newRelease("v1.2.3-rc.1", "1700000000")
	must(t, err)
	p := thisHost()
	programs, err := r.compileAll(p)
	must(t, err)
	files, err := r.assemble(programs, "")
	must(t, err)

	defer syscall.Umask(syscall.Umask(0o077))
	t.Setenv("TZ", "Asia/Tokyo") // there it is the next day
	again, err := r.assemble(programs, "")
	must(t, err)
	if !bytes.Equal(files[checksumFile], again[checksumFile]) {
		t.Errorf("two builds differ:\n%s\n%s", files[checksumFile], again[checksumFile])
	}

	t.Chdir(t.TempDir())
	must(t, files.write("."))
	shell(t, "sha256sum -c SHA256SUMS")
	shell(t, "tar -xzf "+p.fileName(".tar.gz")+"; bin/mqedge version", "mqedge 1.2.3-rc.1 ", "RSA signer: Go)")
	shell(t, "cat share/man/man1/mqedge.1 "+licenseFile, `2023-11-14 "mqedge 1.2.3-rc.1"`, "github.com/hashicorp/memberlist: LICENSE")
	shell(t, "tar -xzOf mqedge-1.2.3-rc.1.tgz mqedge/Chart.yaml", `version: "1.2.3-rc.1"`, `appVersion: "1.2.3-rc.1"`)
	shell(t, "tar -xOf "+p.fileName(".docker.tar")+" manifest.json", `"mqedge:1.2.3-rc.1"`)
	shell(t, "cat mqedge.cdx.json", "pkg:golang/github.com/mqedge/mqedge@v1.2.3-rc.1", "pkg:golang/github.com/spf13/cobra@v", "stdlib@1.")
	shell(t, "dpkg-deb -R "+p.fileName(".deb")+" deb; cd deb; cat DEBIAN/control", "Version: 1.2.3~rc.1\n") // sorts before 1.2.3
	shell(t, "deb/usr/bin/mqedge version; cat deb/DEBIAN/control", "RSA signer: OpenSSL ", ", libc6, libssl3t64 | libssl3 |")
	shell(t, "cat deb/DEBIAN/conffiles", "/etc/mqedge/mqedge.yaml")
	shell(t, "cat deb/usr/lib/systemd/system/mqedge.service", "\nUser=mqedge\n", "\nExecStart=/usr/bin/mqedge ")
	shell(t, "cat deb/usr/lib/systemd/system/mqedge-agent.service", "\nUser=mqedge\n", "\nExecStart=/usr/bin/mqedge ")
}

func TestASourceArchiveInstallsAndKnowsItsVersion(t *testing.T) {
	dir := t.TempDir()
	shell(t, "git clone --quiet --bare --shared --no-tags . "+dir+"/git")
	t.Chdir(dir)
	shell(t, "git -C git tag v1.2.3; git -C git archive --prefix source/ v1.2.3 | tar -x")
	shell(t, "make -C source install PREFIX=/opt/edge DESTDIR="+dir)
	t.Chdir("opt/edge")
	shell(t, "bin/mqedge version", "mqedge 1.2.3 ", "RSA signer: OpenSSL ")
	shell(t, "cat lib/systemd/system/mqedge.service", "\nExecStart=/opt/edge/bin/mqedge ", "\nDynamicUser=yes\n")

	// Each manual page has the words of its --help, and nothing that man warns of.
	pages, err := readTree("share/man/man1")
	must(t, err)
	contains(t, strings.Join(pages.names(), " "), "mqedge.1", "mqedge-run.1", "mqedge-import-nginx.1")
	oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	for name := range pages {
		// The warnings go through a pipe, because man's AppArmor profile does not let troff write to a file here.
		man := "MANWIDTH=2000 man --warnings -l share/man/man1/" + name
		page := oneLine(shell(t, `{ warnings=$(`+man+` 2>&1 >&3); } 3>&1; echo "$warnings"; test -z "$warnings"`))
		// A hyphen in the page's name may stand for a space, so the command comes from the synopsis.
		_, synopsis, _ := strings.Cut(page, "SYNOPSIS ")
		command := synopsis[:len(strings.TrimSuffix(name, ".1"))]
		help := shell(t, "bin/"+command+" --help")
		description, _, _ := strings.Cut(help, "\nUsage:")
		_, flags, _ := strings.Cut(help, "\nFlags:")
		flags, _, _ = strings.Cut(flags, "\n\n")
		contains(t, page, oneLine(description), oneLine(flags))
	}
}

func TestTheImageHasTheSettingsOfTheDockerfile(t *testing.T) {
	c := release{"1.2.3", time.Time{}}.imageConfig()
	list := func(words []string) string {
		text, err := json.Marshal(words)
		must(t, err)
		return strings.ReplaceAll(string(text), ",", ", ")
	}
	h := c.Healthcheck
	want := strings.Join([]string{
		"ENV " + strings.Join(c.Env, " "),
		"USER " + c.User,
		"EXPOSE " + strings.ReplaceAll(strings.Join(slices.Sorted(maps.Keys(c.ExposedPorts)), " "), "/tcp", ""),
		"STOPSIGNAL " + c.StopSignal,
		fmt.Sprintf("HEALTHCHECK --interval=%v --timeout=%v --start-period=%v CMD %s", h.Interval, h.Timeout, h.StartPeriod, list(h.Test[1:])),
		"ENTRYPOINT " + list(c.Entrypoint),
		"CMD " + list(c.Cmd),
	}, "\n")
	if got := shell(t, `sed '1,/^FROM .{BASE}/d; /^#/d; /^COPY/d' Dockerfile`); got != want {
		t.Errorf("the Dockerfile has\n%s\nbut imageConfig has\n%s", got, want)
	}
}
