//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/bench/link"
	"github.com/mqedge/mqedge/bench/peers"
	"github.com/mqedge/mqedge/bench/report"
)

// runner runs the scenarios.
type runner struct {
	settings
	dir       string // for the files of one run
	certs     map[keyType]*certificate
	progress  io.Writer
	beds      int
	discarded time.Duration // the time of disturbed measurements
}

// benchmark runs the scenarios and writes the tables to out and its progress to progress.
func benchmark(ctx context.Context, s settings, out, progress io.Writer) error {
	dir, err := os.MkdirTemp("", "bench-run-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	certs, err := newCertificates(dir)
	if err != nil {
		return err
	}
	r := &runner{settings: s, dir: dir, certs: certs, progress: progress}

	result := report.Report{Host: host()}
	present, err := r.present(ctx, &result)
	if err != nil {
		return err
	}
	chosen := s.chosen()
	tables := make([]report.Scenario, len(chosen))
	for _, next := range s.steps(chosen) {
		sc, measured := chosen[next.scenario], &tables[next.scenario]
		if err := r.round(ctx, sc, next.round, present, measured); err != nil { // interrupted: keep the scenarios that are complete
			return errors.Join(err, write(result, s.out, out, progress))
		}
		if next.round < sc.rounds(s)-1 {
			continue
		}
		result.Scenarios = append(result.Scenarios, *measured)
		if sc.memoryTitle != "" {
			result.Scenarios = append(result.Scenarios, measured.Memory(sc.memoryTitle))
		}
		if sc.overLink {
			result.Scenarios = append(result.Scenarios, measured.Traffic(sc.bytesTarget)...)
		}
	}
	return write(result, s.out, out, progress)
}

// present returns the peers that can run, and reports the others.
func (r *runner) present(ctx context.Context, result *report.Report) (present []peers.Peer, err error) {
	further, err := r.furtherBuilds(ctx)
	if err != nil {
		return nil, err
	}
	if err := r.checkPeers(further); err != nil {
		return nil, err
	}
	result.Peers = make(map[string]string)
	leaveOut := func(err error) {
		result.Missing = append(result.Missing, err.Error())
		fmt.Fprintln(r.progress, "skipped:", err)
	}
	binary := r.mqedge
	needsMqedge := slices.ContainsFunc(peers.MqedgeVariants("mqedge"), func(p peers.Peer) bool { return wanted(r.peers, p.Name) })
	if binary == "" && needsMqedge {
		if binary, err = build(ctx, r.dir); err != nil {
			leaveOut(err)
		}
	}
	all := slices.Concat(peers.All("", r.root), further, peers.MqedgeVariants(binary))
	if wanted(r.peers, peers.Libcrypto) && slices.ContainsFunc(r.chosen(), func(sc scenario) bool { return sc.key == rsaKey }) {
		if binary = r.libcrypto; binary == "" {
			binary, err = build(ctx, r.dir, "libcrypto")
		}
		if binary == "" {
			leaveOut(err)
		} else {
			all = append(all, peers.MqedgeLibcrypto(binary))
		}
	}
	all = slices.DeleteFunc(all, func(p peers.Peer) bool { return !wanted(r.peers, p.Name) })
	for _, other := range r.compare {
		all = append(all, peers.OtherBuild(other))
	}
	for _, p := range all {
		version, err := p.Version(ctx)
		if err != nil {
			leaveOut(err)
			continue
		}
		result.Peers[p.Family] = version
		present = append(present, p)
	}
	if len(present) == 0 {
		return nil, errors.New("no proxy to measure")
	}
	return present, nil
}

// build builds mqedge from the module of the working directory, as `make build` does, with these build tags.
func build(ctx context.Context, dir string, tags ...string) (string, error) {
	mod, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("mqedge: go env GOMOD: %w; give a binary with --mqedge", err)
	}
	binary := filepath.Join(dir, strings.Join(append([]string{"mqedge"}, tags...), "-"))
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-tags", strings.Join(tags, ","), "-o", binary, "./cmd/mqedge")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	cmd.Dir = filepath.Dir(strings.TrimSpace(string(mod)))
	if said, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("mqedge: go build ./cmd/mqedge: %w: %s; give a binary with --mqedge", err, strings.Join(strings.Fields(string(said)), " "))
	}
	return binary, nil
}

// round measures all peers once, and adds the results to measured. The order rotates from round to round, so that slow changes of the host
// affect all peers equally.
func (r *runner) round(ctx context.Context, sc scenario, round int, present []peers.Peer, measured *report.Scenario) error {
	taking := slices.DeleteFunc(slices.Clone(present), func(p peers.Peer) bool { return !sc.takes(p, r.settings) })
	if round == 0 {
		*measured = report.Scenario{Name: sc.name, Title: sc.title, Unit: sc.unit, MoreIsBetter: sc.more, ShowsLatency: sc.latency, Target: sc.target}
		for _, p := range taking {
			measured.Rows = append(measured.Rows, report.Row{Peer: p.Name, Family: p.Family})
		}
	}
	for i := range taking {
		which := (i + round) % len(taking)
		m, err := r.measureUndisturbed(ctx, sc, taking[which], uint64(round+1)<<8)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			m.Failed = strings.Join(strings.Fields(err.Error()), " ") // one line of a table
		}
		measured.Rows[which].Rounds = append(measured.Rows[which].Rounds, m)
		fmt.Fprintf(r.progress, "%s, round %d, %s: %.2f %s %s%s\n", sc.name, round+1, taking[which].Name, m.Value, sc.unit, strings.Join(m.Remarks, "; "), m.Failed)
	}
	return nil
}

const (
	// attempts is how often a disturbed measurement is tried before the last one is accepted.
	attempts = 3
	// maxDiscarded is the time after which a run repeats no more measurements, so that it also ends in time on a busy host.
	maxDiscarded = 90 * time.Second
)

func (r *runner) measureUndisturbed(ctx context.Context, sc scenario, p peers.Peer, seed uint64) (m report.Measurement, err error) {
	for repeat := range attempts {
		began := time.Now()
		m, err = r.measure(ctx, sc, p, seed)
		m.Repeats = repeat
		if err != nil || !m.Disturbed || r.discarded >= maxDiscarded {
			break
		}
		r.discarded += time.Since(began)
		fmt.Fprintf(r.progress, "%s, %s, disturbed: %s\n", sc.name, p.Name, strings.Join(m.Remarks, "; "))
	}
	return m, err
}

func (r *runner) measure(ctx context.Context, sc scenario, p peers.Peer, seed uint64) (m report.Measurement, err error) {
	if !sc.overLink {
		return r.measureOnBed(ctx, sc, p, seed, nil)
	}
	err = link.Run(func(l *link.Link) (err error) {
		m, err = r.measureOnBed(ctx, sc, p, seed, l)
		return err
	})
	return m, err
}

func (r *runner) measureOnBed(ctx context.Context, sc scenario, p peers.Peer, seed uint64, l *link.Link) (report.Measurement, error) {
	r.beds++
	opts := bedOptions{
		dir: filepath.Join(r.dir, fmt.Sprint(r.beds)), peer: p, cert: r.certs[sc.key], mtls: sc.clientCA, seed: seed, link: l,
		tls12: sc.tls12, grpc: sc.grpc, busy: sc.busy, http: sc.http, ws: sc.ws, apart: sc.apart, cores: sc.cores,
		healthChecks: sc.healthChecks,
	}
	if err := os.Mkdir(opts.dir, 0o755); err != nil {
		return report.Measurement{}, err
	}
	defer os.RemoveAll(opts.dir) // otherwise the kernel writes its access log to disk during a later measurement
	b, err := newBed(ctx, opts)
	defer b.close()
	if err != nil {
		return report.Measurement{}, err
	}
	m, err := sc.measure(ctx, b, r.settings)
	if err != nil {
		return m, err
	}
	switch {
	case sc.busy: // Calls that are reset or expire are part of the result.
	case sc.grpc:
		err = b.checkProviders(&m)
	case sc.http:
		err = b.checkSite(&m)
	default:
		err = b.checkSink(&m)
	}
	return m, err
}
