package e2e

import (
	"flag"
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/proxy/forwarded"
)

// The differential test generates a configuration for nginx or HAProxy from each seed, imports it, and sends the same probes to mqedge
// and to the original. The original is the only oracle: nothing here models what a directive means.
//
// Everything runs in a network namespace, so configurations can use fixed ports and wildcard addresses.

const fullSeedCount = 40

var (
	firstSeed = flag.Uint64("differential.seed", 1, "the first seed of the differential test")
	seedCount = flag.Uint64("differential.seeds", uint64(soakSize(4, fullSeedCount)), "how many seeds of the differential test to run")
)

// original is a program whose configuration mqedge imports.
type original struct {
	name     string
	generate func(*generator)
	args     func(conf, pidFile string) []string

	// correct writes a probe in the form on which the program insists, and mqedge does not. It never changes the client's address,
	// certificate or credentials. docs/reference/import.md mentions these differences.
	correct func(p probe, got, want *delivery) probe
}

func originals() []original {
	return []original{
		{name: "nginx", generate: generateNginx, correct: correctForNginx, args: func(conf, pidFile string) []string {
			return []string{"-c", conf, "-g", "daemon off; user root; pid " + pidFile + ";"}
		}},
		{name: "haproxy", generate: generateHAProxy, correct: correctForHAProxy, args: func(conf, pidFile string) []string {
			return []string{"-W", "-f", conf, "-p", pidFile}
		}},
	}
}

func TestLongAnImportAdmitsOnlySimulatedClientsThatTheOriginalAdmits(t *testing.T) {
	t.Parallel()
	for _, o := range originals() {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			c := newComparison(t, o, "access")
			for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { c.run(t, seed) })
			}
			c.checkCoverage(t)
		})
	}
}

func TestLongAnImportAdmitsOnlySimulatedClientsDespiteThePitfallsOfNginx(t *testing.T) {
	t.Parallel()
	testneed.IPv6(t)
	c := newComparison(t, originals()[0], "pitfalls")
	seeds := max(1, *seedCount/4) // These files vary much less.
	for kind, write := range nginxPitfalls() {
		c.generate = func(g *generator) { write(beginNginx(g)) }
		for seed := *firstSeed; seed < *firstSeed+seeds; seed++ {
			t.Run(fmt.Sprint(kind, "/", seed), func(t *testing.T) { c.run(t, seed) })
		}
	}
	if *seedCount >= fullSeedCount && c.equivalent < c.seeds/4 {
		t.Errorf("only %d of %d configurations were imported as equivalent", c.equivalent, c.seeds)
	}
}

// comparison runs the seeds for one program, one after the other.
type comparison struct {
	original
	binary   string
	host     *host
	files    protectionFiles
	prober   *prober
	backends *backends

	seeds, equivalent int            // Configurations that were generated, and that were imported without a restriction.
	admitted, refused map[string]int // Probes by kind that both programs treated alike, in equivalent configurations.
}

func newComparison(t *testing.T, o original, topic string) *comparison {
	t.Helper()
	c := &comparison{original: o, binary: testneed.Program(t, o.name), admitted: map[string]int{}, refused: map[string]int{}}
	c.host = newInternet(t, "differential-"+topic+"-"+o.name, 1).hosts[0]
	pki := newAuthority(t)
	server := pki.server()
	c.files = protectionFiles{server: server, bundle: filepath.Join(pki.dir, "bundle.pem"), ca: pki.file(), users: filepath.Join(pki.dir, "users")}
	mustWrite(t, c.files.bundle, append(mustRead(t, server.cert), mustRead(t, server.key)...))
	mustWrite(t, c.files.users, []byte(basicUser+":{PLAIN}"+basicPassword+"\n"))
	client := func(by *authority, name string) keyPair {
		return by.issue(name, ca.Leaf{CommonName: name, Client: true})
	}
	c.prober = &prober{host: c.host, certificates: clientCertificates{
		"":        pki.trusting(),
		"device":  pki.trusting(client(pki, "device")),
		"admin":   pki.trusting(client(pki, "admin")),
		"foreign": pki.trusting(client(newAuthority(t), "admin")),
	}}
	c.backends = startBackends(t, c.host, server)
	return c
}

// run compares mqedge with the original for one seed.
func (c *comparison) run(t *testing.T, seed uint64) {
	c.seeds++
	g := newGenerator(seed, c.files)
	c.generate(g)
	dir := t.TempDir()
	conf, pidFile := filepath.Join(dir, c.name+".conf"), filepath.Join(dir, "pid")
	mustWrite(t, conf, []byte(g.text.String()))
	for name, content := range g.included {
		mustWrite(t, filepath.Join(dir, name), []byte(content))
	}

	config, notes, status := run(t, "import", c.name, conf)
	expectedNotes := strings.Count(notes, convert.OwnAuthority) + strings.Count(notes, convert.SharedWithCalls)
	equivalent := status == 0 && strings.Count(notes, "stricter than before") == expectedNotes
	t.Cleanup(func() {
		if t.Failed() || *seedCount == 1 {
			t.Logf("To repeat: go test ./e2e -run %s -differential.seed %d -differential.seeds 1\n%s\nimport exits with %d:\n%s\n%s",
				t.Name(), seed, &g.text, status, notes, config)
		}
	})
	if status != 0 && !strings.Contains(config, "bind:") {
		return // Without a listener, nobody is admitted.
	}

	probes := g.probes()
	e := newEdge(t, config)
	c.host.adopt(e)
	e.launch()
	e.awaitReady()
	ids := c.prober.send(t, probes...)
	e.end()

	runOther(t, c.host.command(c.binary, c.args(conf, pidFile)...), pidFile)
	faults := 0
	for i, id := range c.prober.send(t, probes...) {
		p, got, want := probes[i], c.backends.delivery(ids[i]), c.backends.delivery(id)
		fault := looser(p, got, want)
		if fault != "" && looser(p, got, c.deliver(t, c.correct(p, got, want))) == "" {
			continue // The same client gets the same result from the original, so it gains nothing.
		}
		if fault == "" && equivalent && !p.odd {
			fault = c.stricter(t, p, got, want)
		}
		if fault == "" && !p.odd && got != nil && want != nil && got.host != want.host && !strings.Contains(notes, "Host") {
			fault = "the backend gets another Host"
		}
		switch {
		case fault != "" && c.gainsIPv6(t, p, got, notes):
		case fault != "":
			if faults++; faults <= 3 {
				t.Errorf("%s\n%v\nmqedge: %v\n%s: %v", fault, p, got, c.name, want)
			}
		case equivalent && got != nil:
			p.countIn(c.admitted)
		case equivalent && want == nil:
			p.countIn(c.refused)
		}
	}
	if equivalent {
		c.equivalent++
	}
}

// gainsIPv6 reports whether a note says that IPv6 clients get the servers for IPv4. That excuses a newly admitted probe only if the
// original admits it from every IPv4 source.
func (c *comparison) gainsIPv6(t *testing.T, p probe, got *delivery, notes string) bool {
	noted := strings.Contains(notes, "also gets IPv6 clients") || strings.Contains(notes, "the server that nginx chooses for IPv4")
	if !noted || !p.to.Addr().Is6() {
		return false
	}
	if got == nil || c.deliver(t, p) != nil {
		return true
	}
	p.to = netip.AddrPortFrom(netip.MustParseAddr(frontendIPs[0]), p.to.Port())
	return !slices.ContainsFunc(probeSources, func(source string) bool {
		p.source = source
		return c.deliver(t, p) == nil && c.deliver(t, c.correct(p, got, nil)) == nil
	})
}

// deliver sends one more probe to the program that is running.
func (c *comparison) deliver(t *testing.T, p probe) *delivery {
	return c.backends.delivery(c.prober.send(t, p)[0])
}

// looser describes what a backend got from mqedge but not from the original. No import may have such a difference.
func looser(p probe, got, want *delivery) string {
	switch {
	case got == nil:
		return ""
	case want == nil:
		return "looser: mqedge admits what the original refuses"
	case got.backend != want.backend:
		return "looser: mqedge chooses another backend"
	case resolvePath(got.target) != resolvePath(want.target):
		return "looser: the backend gets another path"
	}
	for _, h := range p.header {
		// nginx removes X_User, which many applications take for X-User. That only protects them if it removes X-User too.
		name := strings.ReplaceAll(h.name, "_", "-")
		if got.has(h.name, h.value) && !want.has(h.name, h.value) && !want.has(name, h.value) {
			return "looser: the backend gets the client's " + h.name
		}
	}
	return ""
}

// stricter describes what a backend got from the original but not from mqedge. It needs the original to be running.
func (c *comparison) stricter(t *testing.T, p probe, got, want *delivery) string {
	switch {
	case want == nil:
		return ""
	case p.protocol == overGRPC && !want.toGRPCServer(): // The note about a shared address says so.
		return ""
	case got == nil:
		// A route that refuses a path also holds with a slash at the end added or removed: see docs/reference/routes.md.
		if twin, ok := p.withOtherEnding(); ok {
			if d := c.deliver(t, twin); d == nil || d.backend != want.backend {
				return ""
			}
		}
		return "stricter without a note: mqedge refuses what the original admits"
	case got.target != want.target:
		return "the backend gets another request target"
	}
	for _, name := range []string{"X-Real-IP", "X-User"} {
		value := want.header.Get(name)
		if value != "" && value != p.headerValue(name) && got.header.Get(name) != value && !p.isRenamed(value, got, name) {
			return "mqedge does not set " + name + " as the original does"
		}
	}
	sent := p.headerValue("X-Forwarded-For")
	added := want.lastForwardedFor()
	isPassedOn := got.has("X-Forwarded-For", added) || p.isRenamed(added, got, "X-Forwarded-For")
	if added != "" && !strings.HasSuffix(sent, added) && !isPassedOn {
		return "the backend does not get the client's address in X-Forwarded-For"
	}
	return ""
}

// isRenamed reports whether the probe looks like the WebSocket client of a local tunnel, and mqedge has written 127.0.0.2 into a header
// where the original writes 127.0.0.1.
func (p probe) isRenamed(original string, got *delivery, header string) bool {
	hasPassedProxy := slices.ContainsFunc(p.header, func(h headerField) bool { return forwarded.Reserved(h.name) })
	return p.protocol == overWebSocket && hasPassedProxy && original == "127.0.0.1" && got.has(header, "127.0.0.2")
}

// resolvePath returns the resource that a typical application takes a request target for.
func resolvePath(target string) string {
	target = pathOf(target)
	if u, err := url.ParseRequestURI(target); err == nil {
		target = u.Path
	}
	return path.Clean(target)
}

// checkCoverage fails if the comparison proved little, for example because the importer left out most configurations.
func (c *comparison) checkCoverage(t *testing.T) {
	t.Logf("%d of %d configurations were imported as equivalent; both programs admitted %v and refused %v", c.equivalent, c.seeds, c.admitted, c.refused)
	if c.seeds < fullSeedCount {
		return
	}
	if c.equivalent < c.seeds/4 {
		t.Error("less than a quarter of the configurations were imported as equivalent")
	}
	const minProbes = 20
	for _, kind := range []string{overMQTT, overHTTP, overWebSocket, overGRPC, overTLS} {
		if c.admitted[kind] < minProbes || c.refused[kind] < minProbes {
			t.Errorf("fewer than %d probes for %s were admitted or refused", minProbes, kind)
		}
	}
}
