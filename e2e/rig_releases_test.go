package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/e2e/program"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// releases has the released versions, the oldest first. The current version must be compatible with all of them. Each version also has the
// capabilities of the rows above it.
var releases = releaseList{
	{commit: "85c2d3c"}, // Every version has gossip, upgrades, ticket keys and the state of ExHook.
	{commit: "155e789", introduces: []capability{clientHandover, sharesAndBlocks, acmeCertificates}},
	{commit: "14d0f7ea", introduces: []capability{commandStateFile, hookHandover, hookGate, edgeReports, liveMoves, clientIdentity, privateACMEKeys}},
	{commit: "b0be74ef", introduces: []capability{translatedClients, nodeDrains, groupBlocks, deliveryVerdicts, problemList, referencePages}},
	{commit: "02dbe286", introduces: []capability{loginHistory, lateHandover, pausedMoves}},
	{commit: "8d32f5b8", introduces: []capability{containerHandover, forcedMoves, optionalGrace}},
	{commit: "f9750da9", introduces: []capability{awaitedAddresses, leavingUpgrades, serviceHandover, obsoleteSets, endpointStates, boundedQuickStop}},
	{commit: "d9602108", introduces: []capability{negotiatedHooks, outageHistory}},
	{commit: "6203b33b", introduces: []capability{deviceSearch, forgottenMembers, hooksPerNode, lossEvidence}},
	{commit: "9ce369f4", introduces: []capability{fitnessReports, hookReportsByHost, lastingShares}},
	{commit: "bbf992d5", introduces: []capability{terminatedClients, passwordChallenge, closedCounts}},
	{commit: "021041bf"},
}

// capability is something that only the versions from a certain release on can do. Tests select their versions by capabilities.
type capability string

const (
	acmeCertificates  capability = "orders certificates with ACME"
	awaitedAddresses  capability = "hands over the addresses for which it waits"
	boundedQuickStop  capability = "gives requests a fixed time in a quick stop"
	clientHandover    capability = "hands over MQTT connections"
	clientIdentity    capability = "selects the identity in a client's certificate"
	closedCounts      capability = "reports and hands over how many connections a drain has closed"
	commandStateFile  capability = "saves commands in the top-level state_file"
	containerHandover capability = "hands over connections to another container"
	deliveryVerdicts  capability = "hands over the verdicts of the delivery check"
	deviceSearch      capability = "responds to a search for a device on all edges"
	edgeReports       capability = "reports its clients for the waits and dry runs of other edges"
	endpointStates    capability = "reports the state of an endpoint, and hands over its connect errors"
	fitnessReports    capability = "reports the results of its checks for a rolling restart"
	forcedMoves       capability = "forces and cancels moves"
	forgottenMembers  capability = "forgets a dead member"
	groupBlocks       capability = "blocks groups of clients"
	hookGate          capability = "withholds a node that lacks its hooks"
	hookHandover      capability = "hands over hook connections and notifications"
	hookReportsByHost capability = "reports the hooks of nodes with loopback names by their host"
	hooksPerNode      capability = "saves which hooks each node has loaded"
	lastingShares     capability = "keeps a share for weeks, also with gossip"
	lateHandover      capability = "hands over clients that were still connecting during the upgrade"
	leavingUpgrades   capability = "leaves the cluster in an upgrade to a file without gossip"
	liveMoves         capability = "moves clients live"
	loginHistory      capability = "hands over the history of logins"
	lossEvidence      capability = "hands over how a reconnecting client has lost its connections"
	negotiatedHooks   capability = "negotiates the version of ExHook, and saves the hooks under the node's version"
	nodeDrains        capability = "drains a node by its name"
	obsoleteSets      capability = "tells a restarted member that its former announcements are obsolete"
	optionalGrace     capability = "accepts off for live_move.grace"
	outageHistory     capability = "hands over the recent outages of its endpoints"
	passwordChallenge capability = "challenges endpoints with a wrong password, and hands over the findings"
	pausedMoves       capability = "pauses a move whose clients have nowhere to go"
	privateACMEKeys   capability = "keeps the keys of certificates out of the shared records"
	problemList       capability = "lists problems"
	referencePages    capability = "lists its reasons and metrics in docs/reference"
	serviceHandover   capability = "hands over the gossip service of its endpoints"
	sharesAndBlocks   capability = "has shares, blocks and host drains"
	terminatedClients capability = "hands over clients with websocket.terminate, and reports who would gain from that key"
	translatedClients capability = "translates clients for live moves"
)

// release is a released version.
type release struct {
	commit     string
	introduces []capability

	build    sync.Once // The first test that needs the version builds it, and sets the following fields.
	dir      string
	buildErr error
}

// has reports whether this release or an earlier one has introduced a capability.
func (r *release) has(c capability) bool {
	first := slices.IndexFunc(releases, func(other *release) bool { return slices.Contains(other.introduces, c) })
	return first >= 0 && first <= slices.Index(releases, r)
}

type releaseList []*release

// with returns the releases that have a capability.
func (l releaseList) with(c capability) releaseList {
	return slices.DeleteFunc(slices.Clone(l), func(r *release) bool { return !r.has(c) })
}

// without returns the releases that lack a capability.
func (l releaseList) without(c capability) releaseList {
	return slices.DeleteFunc(slices.Clone(l), func(r *release) bool { return r.has(c) })
}

// each runs a test with each of the releases, in parallel.
func (l releaseList) each(t *testing.T, test func(*testing.T, *release)) {
	t.Parallel()
	if len(l) == 0 {
		t.Fatal("no release has the capabilities that this test selects")
	}
	for _, r := range l {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			r.source(t) // A test states its needs before it starts anything.
			test(t, r)
		})
	}
}

// inBothOrders runs a test twice with each of the releases: once it begins with the released program, and once with the current one.
func (l releaseList) inBothOrders(t *testing.T, test func(t *testing.T, first, second string)) {
	l.each(t, func(t *testing.T, r *release) {
		t.Run("upgrade", func(t *testing.T) {
			t.Parallel()
			test(t, r.program(t), mqedge)
		})
		t.Run("downgrade", func(t *testing.T) {
			t.Parallel()
			test(t, mqedge, r.program(t))
		})
	})
}

// buildCommit returns a directory with the source of a commit and its program.
func buildCommit(commit string) (dir string, err error) {
	if dir, err = os.MkdirTemp(filepath.Dir(mqedge), "released-"); err != nil { // TestMain deletes it
		return "", err
	}
	archive := exec.Command("git", "archive", commit)
	archive.Dir = ".." // the whole repository
	var message bytes.Buffer
	archive.Stderr = &message
	tar, err := archive.Output()
	if err != nil {
		return "", fmt.Errorf("cannot read commit %s, which needs git and the complete history: %w: %s", commit, err, message.Bytes())
	}
	unpack := exec.Command("tar", "-x", "-C", dir)
	unpack.Stdin = bytes.NewReader(tar)
	if out, err := unpack.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return dir, program.Released(dir)
}

// source returns the directory with the source and the program. It skips the test if they are not available.
func (r *release) source(t testing.TB) string {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestCompat") {
		t.Fatal("begin the name of this test with TestCompat, so that `make test-long` runs it and a plain `go test` builds no released version")
	}
	testneed.Feature(t, "releases", func() error {
		r.build.Do(func() { r.dir, r.buildErr = buildCommit(r.commit) })
		return r.buildErr
	})
	return r.dir
}

func (r *release) program(t testing.TB) string { return filepath.Join(r.source(t), "mqedge") }
