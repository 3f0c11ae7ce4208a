package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/shellword"
)

const enableProxy = "listeners.tcp.default.proxy_protocol = true    # EMQX 4: listener.tcp.external.proxy_protocol = on"

// initReport is the output of init. It prints the results of the survey, in which init probes the EMQX nodes to learn which settings work,
// and collects advice for the end.
type initReport struct {
	out    io.Writer
	advice []string

	login      survey.Login
	needsLogin bool // No node is known to accept an anonymous client.

	// If something prevents the delivery check, such as a missing login, the report suggests running init again, with --from.
	retryLogin *survey.Login // The login for that run, or nil if none is needed.
	retryFlags []string      // The flags of this run that the next one needs too, because their result depends on the nodes.

	liveMoveTest  string   // The init --from that adds live_move, or "" if the nodes need no further test.
	liveMoveFlags []string // The flags of this run that it needs too.
}

// newInitReport must be called before the survey, which overwrites the values of some flags with what works.
func newInitReport(cmd *cobra.Command) initReport {
	return initReport{
		out:           cmd.OutOrStdout(),
		retryFlags:    givenFlags(cmd, "offline", "live-moves", "session-expiry", "grace", "fast-failover"),
		liveMoveFlags: givenFlags(cmd, "session-expiry", "grace"),
	}
}

func (r *initReport) say(format string, args ...any) { fmt.Fprintf(r.out, format+"\n", args...) }

// advise adds a paragraph for the end of the report.
func (r *initReport) advise(lines ...string) { r.advice = append(r.advice, strings.Join(lines, "\n")) }

// surveyOptions returns the choices of the command line that the survey needs.
func (r *initReport) surveyOptions(s starter.Setup) survey.Options {
	return survey.Options{
		Say: r.say, AdviseRetry: r.recordRetry, Login: r.login, FastFailover: s.FastFailover,
		LiveMoves: s.LiveMoves, SessionExpiry: s.SessionExpiry, Grace: s.Grace, Hooks: len(s.Hooks) > 0,
	}
}

// skipSurvey completes the setup without contacting the nodes, and says what init has assumed about them.
func (r *initReport) skipSurvey(ctx context.Context, s *starter.Setup, addresses []string) {
	s.TestCommand = r.recordLiveMoveTest(initFile, survey.CompleteSetup(ctx, r.surveyOptions(*s), s, addresses, nil))
	if s.Docker {
		r.adviseContainers()
	}
	if hasOnlyContainers := s.Docker && len(s.NodePorts) == 0; !hasOnlyContainers {
		r.advise("The nodes were not asked. Each must expect the PROXY protocol, or else set every send_proxy to \"off\":", "  "+enableProxy)
	}
}

// runSurvey probes the nodes, and changes the setup to what works with them.
func (r *initReport) runSurvey(ctx context.Context, s *starter.Setup, addresses []string) error {
	nodes := survey.AskNodes(ctx, addresses, r.login)
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	names := s.NodeNames()
	for i, n := range nodes {
		label := n.Address
		// The file has no generated names such as node1 with DNS discovery. With a login, it may get EMQX's own node names instead.
		if usesGeneratedName := !s.DNS && r.login.IsAnonymous(); usesGeneratedName {
			label = names[i] + " " + n.Address
		}
		r.say("%s: %s", label, describeSurvey(n))
	}
	if slices.ContainsFunc(nodes, func(n survey.Port) bool { return n.Failure != "" }) {
		return errors.New("not every node responds to MQTT: check its address and its port without TLS, wait until EMQX has started, or add --offline")
	}
	if slices.ContainsFunc(nodes, func(n survey.Port) bool { return n.ExpectsProxy != nodes[0].ExpectsProxy }) {
		return errors.New("the nodes disagree about the PROXY protocol; give their listeners the same setting, preferably:\n  " + enableProxy)
	}
	if s.NoProxy = !nodes[0].ExpectsProxy; s.NoProxy {
		r.advise("EMQX will see mqedge's address for every client. To pass on the real ones, set send_proxy: v2, and on each node:", "  "+enableProxy,
			"That listener then refuses clients that connect directly.")
	}
	r.needsLogin = survey.AllNeedLogin(nodes)
	s.TestCommand = r.recordLiveMoveTest(initFile, survey.CompleteSetup(ctx, r.surveyOptions(*s), s, addresses, nodes))
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return nil
}

func describeSurvey(n survey.Port) string {
	switch {
	case n.Failure != "":
		return admin.Printable(n.Failure)
	case n.ExpectsProxy:
		return "expects the PROXY protocol"
	}
	return "does not expect the PROXY protocol"
}

// printSummary lists the written files, and prints all advice.
func (r *initReport) printSummary(s starter.Setup, written []string) {
	r.say("wrote %s", strings.Join(written, ", "))
	if s.TestCertificate {
		r.say("%s is a test certificate for localhost; replace it and %s before devices connect", s.Cert, s.Key)
	}
	_, warnings := edge.Load(initFile)
	for _, w := range warnings {
		r.say("%v", w)
	}
	if s.LiveMoves {
		r.advise("Live moves affect wills and presence tracking: read the comments on them in " + initFile + ".")
	}
	if len(s.Hooks) > 0 {
		r.adviseHooks(s)
	}
	if s.HasAgents() {
		r.adviseAgents(s)
	}
	if slices.Contains(written, gossipKeyFile) {
		isPublic := func(name string) bool { return name != gossipKeyFile && name != testKeyFile }
		r.adviseKeyAccess(slices.DeleteFunc(slices.Clone(written), isPublic)...)
	}
	r.adviseGoingPublic(s)
	if l, err := net.Listen("tcp", s.Bind); err != nil {
		r.advise(fmt.Sprintf("mqedge cannot listen on %s at the moment: %v.", s.Bind, errors.Unwrap(err)), "Free that address, or change bind in "+initFile+".")
	} else {
		l.Close()
	}
	if advice := r.liveMoveAdvice(initFile, s.Discovers()); advice != "" {
		r.advise(advice)
	}
	r.adviseRetryOfNewFile()
	start := "mqedge run"
	if configs.InImage() {
		start = runInImage("mqedge", edgeNetwork(s), s.Docker && !s.HasAgents())
	}
	r.advise("Start the edge, and send a first message from another terminal:", "  "+start, "  "+r.testCommand(s))
	r.say("\n%s", strings.Join(r.advice, "\n\n"))
}

// testCommand returns a command that publishes a message and receives it back.
func (r *initReport) testCommand(s starter.Setup) string {
	host, port, _ := net.SplitHostPort(s.Bind)
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		host = "localhost"
	}
	trust := "--cafile " + shellWord(s.Cert)
	if chain, err := certs.ReadCertificates(s.Cert); err == nil {
		if leaf := chain[0]; leaf.VerifyHostname(host) != nil && len(leaf.DNSNames) > 0 {
			host = strings.Replace(leaf.DNSNames[0], "*", "mqtt", 1)
		}
		trust = cmp.Or(trustOption(chain), trust)
	}
	login := ""
	if r.needsLogin || !r.login.IsAnonymous() {
		login = " -u USER -P PASSWORD"
	}
	return fmt.Sprintf("mosquitto_rr -h %s -p %s %s%s -t test/hello -e test/hello -m hello", shellWord(host), port, trust, login)
}

// trustOption returns how Mosquitto's clients find the root of a chain, or "" if the chain contains it.
func trustOption(chain []*x509.Certificate) string {
	if last := chain[len(chain)-1]; slices.Equal(last.RawSubject, last.RawIssuer) {
		return ""
	}
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(x509.VerifyOptions{Intermediates: intermediates}); err == nil {
		return "--capath /etc/ssl/certs"
	}
	return "--cafile YOUR-CA.pem"
}

func shellWord(text string) string { return shellword.Quote(admin.Printable(text)) }

// shellWords returns arguments as they are typed into a shell.
func shellWords(arguments []string) string {
	var words []string
	for _, argument := range arguments {
		words = append(words, shellWord(argument))
	}
	return strings.Join(words, " ")
}

func shellPath(name string) string { return shellword.Path(admin.Printable(name)) }
