//go:build linux

package main

import (
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/bench/peers"
	"github.com/mqedge/mqedge/bench/report"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// installedAs returns the paths of nginx-own and haproxy-own, which are links to the host's programs.
func installedAs(t *testing.T) (nginx, haproxy string) {
	t.Helper()
	nginx, haproxy = filepath.Join(t.TempDir(), "nginx-own"), filepath.Join(t.TempDir(), "haproxy-own")
	must.Succeed(t, os.Symlink(testneed.Program(t, "nginx"), nginx))
	must.Succeed(t, os.Symlink(testneed.Program(t, "haproxy"), haproxy))
	return nginx, haproxy
}

func TestFurtherBuildsTakePartLikeTheDistributionsBuilds(t *testing.T) {
	nginx, haproxy := installedAs(t)
	set := must.Value(parse([]string{"--other-nginx", nginx, "--other-haproxy", haproxy}))(t)
	further := must.Value(set.furtherBuilds(t.Context()))(t)
	for _, sc := range scenarios() {
		taking := func(all []peers.Peer) (names []string) {
			for _, p := range all {
				if sc.takes(p, set) {
					names = append(names, strings.Replace(p.Name, "@own", "", 1))
				}
			}
			return names
		}
		if got, want := taking(further), taking(peers.All("", "")); len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%s: variants of the further builds = %v, want %v", sc.name, got, want)
		}
	}
}

func TestPeersSelectsVariantsOfFurtherBuilds(t *testing.T) {
	nginx, haproxy := installedAs(t)
	want := []string{"nginx-4k-w1", "nginx@own-setup-w1", "haproxy@own"}
	set := must.Value(parse([]string{"--other-nginx", nginx, "--other-haproxy", haproxy, "--peers", strings.Join(want, ",")}))(t)
	var result report.Report
	var got []string
	for _, p := range must.Value((&runner{settings: set, progress: io.Discard}).present(t.Context(), &result))(t) {
		got = append(got, p.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("peers = %v, want %v", got, want)
	}
	if builds := slices.Sorted(maps.Keys(result.Peers)); !slices.Equal(builds, []string{"haproxy@own", "nginx", "nginx@own"}) {
		t.Errorf("builds with a version = %v, want the three that were selected", builds)
	}
}

func TestAFurtherBuildThatCannotTakePartEndsTheRun(t *testing.T) {
	nginx, haproxy := installedAs(t)
	missing := filepath.Join(t.TempDir(), "nginx") // The host's nginx must not run in its place.
	for want, args := range map[string][]string{
		"--other-nginx " + missing + ": nginx@nginx does not run":       {"--other-nginx", missing},
		"--other-haproxy haproxy: haproxy@haproxy does not run":         {"--other-haproxy", "haproxy"},
		nginx + " is not a build of haproxy with TLS":                   {"--other-haproxy", nginx},
		"--other-nginx " + haproxy + ": nginx@haproxy-own does not run": {"--other-nginx", haproxy},
		"two builds are called nginx@own":                               {"--other-nginx", nginx + "," + nginx},
		"--peers names no variant of this build":                        {"--other-nginx", nginx, "--peers", "nginx"},
	} {
		r := &runner{settings: must.Value(parse(args))(t), progress: io.Discard}
		if _, err := r.present(t.Context(), new(report.Report)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error for %v = %v, want %q", args, err, want)
		}
	}
}

func TestAMisspeltPeerEndsTheRun(t *testing.T) {
	r := &runner{settings: must.Value(parse([]string{"--peers", "nginx,nginx-4k-1w"}))(t), progress: io.Discard}
	const want = `there is no proxy "nginx-4k-1w"`
	if _, err := r.present(t.Context(), new(report.Report)); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want %q", err, want)
	}
}
