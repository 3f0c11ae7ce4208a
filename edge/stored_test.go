package edge

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// storedConfig has the routes and the static endpoints of the edge that wrote the samples.
const storedConfig = `
admin: {bind: ""}
access_log: {path: ""}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, routes: [{share: 0%%, upstream: next}]}
  next: {bind: 127.0.0.1:0, upstream: next}
upstreams:
  emqx:
    endpoints:
      - {address: 127.0.0.11:1883}
      - {address: 127.0.0.12:1883}
      - {address: 127.0.0.13:1883}
      - {address: 127.0.0.14:1883}
      - {address: 127.0.0.16:1883, node: n4}
  next: {endpoints: [{address: 127.0.0.13:1884}, {address: 127.0.0.15:1883}]}
state_file: %q
gossip: {name: edge-2, bind: 127.0.0.1:0, label: plant, state_file: %q}
`

// The samples are described in packages gossip and statefile. Their edge has also drained and enabled 127.0.0.14, blocked and unblocked
// the client "undone", and shortened the block of "shortened" from 48 hours.
func TestStoredCommandsAreInForceAndMoveToTheStateFile(t *testing.T) {
	testneed.LoopbackAddresses(t)
	const by = ": drained by hand on edge-1"
	drains := []string{"drain emqx 127.0.0.11:1883 over 5m0s keep false" + by, "drain emqx 127.0.0.12:1883 over 0s keep true" + by}
	withSharesAndBlocks := slices.Concat(drains, []string{
		"drain emqx 127.0.0.13:1883 over 0s keep false" + by,
		"drain next 127.0.0.13:1884 over 0s keep false" + by,
		"share next 30%", "share next set by hand on edge-1 instead of 0%",
		"block client first for 1h0m0s by edge-1",
	})
	withShadows := slices.Concat(withSharesAndBlocks, []string{"block client shortened for 2h0m0s by edge-1"})
	withGroups := slices.Concat(withShadows, []string{
		"drain emqx 127.0.0.16:1883 over 0s keep false" + by,
		"block user acme for 4h0m0s by edge-1",
		"block network 198.51.100.0/24 for 5h0m0s by edge-1",
	})
	local := []string{"block client here for 3h0m0s by edge-1 locally"}

	const gossipSamples, recordSamples = "../discovery/gossip/testdata/", "statefile/testdata/"
	for _, c := range []struct {
		file, sample string
		want         []string
	}{
		{"gossip", gossipSamples + "85c2d3c.json", drains},
		{"gossip", gossipSamples + "155e789.json", withSharesAndBlocks},
		{"gossip", gossipSamples + "14d0f7ea.json", withShadows},
		{"gossip", gossipSamples + "021041bf.json", withGroups},
		{"records", recordSamples + "14d0f7ea.json", slices.Concat(withShadows, local)},
		{"records", recordSamples + "021041bf.json", slices.Concat(withGroups, local)},
	} {
		t.Run(c.file+" "+filepath.Base(c.sample), func(t *testing.T) {
			dir, written := t.TempDir(), time.Now()
			toReserved, toSample := reserveStoredEndpoints(t)
			content := toReserved.Replace(asWrittenAt(t, c.sample, written))
			must.Succeed(t, os.WriteFile(filepath.Join(dir, c.file), []byte(content), 0o600))
			config := toReserved.Replace(fmt.Sprintf(storedConfig, filepath.Join(dir, "records"), filepath.Join(dir, "gossip")))
			want := strings.Join(slices.Sorted(slices.Values(c.want)), "\n")

			for _, start := range []string{"with the sample", "with only the new state_file"} {
				h := startEdge(t, config, Options{})
				if got := toSample.Replace(commandsInForce(h.Edge, written)); got != want {
					t.Errorf("after a start %s, these are in force:\n%s\nwant\n%s", start, got, want)
				}
				h.stop()
				h.waitEnd()
				must.Succeed(t, os.RemoveAll(filepath.Join(dir, "gossip")))
			}
		})
	}
}

// reserveStoredEndpoints gives each endpoint of storedConfig a port of the test, and returns replacers for both directions.
func reserveStoredEndpoints(t *testing.T) (toReserved, toSample *strings.Replacer) {
	var pairs []string
	for _, end := range []string{"11:1883", "12:1883", "13:1883", "13:1884", "14:1883", "15:1883", "16:1883"} {
		address := "127.0.0." + end
		host, _, _ := strings.Cut(address, ":")
		pairs = append(pairs, address, testport.ReserveAt(t, host).String())
	}
	toReserved = strings.NewReplacer(pairs...)
	slices.Reverse(pairs)
	return toReserved, strings.NewReplacer(pairs...)
}

// asWrittenAt returns a sample of either state file whose latest record was written at the given time, because an edge with sockets cannot
// run on the clock of synctest. It drops the members and their endpoints, which the edge would try to reach.
func asWrittenAt(t *testing.T, sample string, written time.Time) string {
	var file struct {
		Format  int              `json:"format"`
		Label   *string          `json:"label,omitempty"`
		Facts   []map[string]any `json:"facts,omitempty"`
		Records []map[string]any `json:"records,omitempty"`
	}
	decoder := json.NewDecoder(strings.NewReader(string(must.Value(os.ReadFile(sample))(t))))
	decoder.UseNumber()
	must.Succeed(t, decoder.Decode(&file))

	const counterBits = 16 // See [records.Record].Stamp.
	all := slices.Concat(file.Facts, file.Records)
	stampOf := func(r map[string]any) int64 { return must.Value(r["stamp"].(json.Number).Int64())(t) }
	var latest int64
	for _, r := range all {
		latest = max(latest, stampOf(r))
	}
	millis := written.UnixMilli() - latest>>counterBits
	for _, r := range all {
		r["stamp"] = stampOf(r) + millis<<counterBits
		for _, key := range []string{"until", "remembered"} {
			if text, found := r[key].(string); found {
				r[key] = must.Value(time.Parse(time.RFC3339, text))(t).Add(time.Duration(millis) * time.Millisecond)
			}
		}
	}
	return string(must.Value(json.Marshal(file))(t))
}

// commandsInForce returns an edge's drains, shares and blocks as sorted lines. Blocks have the hours that they last from a given time.
func commandsInForce(e *Edge, from time.Time) string {
	var lines []string
	add := func(format string, values ...any) { lines = append(lines, fmt.Sprintf(format, values...)) }
	status := e.status()
	book := intent.Book{Store: e.records, View: intent.View{Member: true, Shared: true}, Now: time.Now()}
	for _, d := range status.Drains().Drained {
		endpoint := intent.Subject{Upstream: d.Upstream, Address: d.Endpoint, Node: d.Node}
		flags, _ := book.Desired().Drains.Of(endpoint) // The status does not have them.
		add("drain %s %s over %v keep %t: %s", d.Upstream, d.Endpoint, flags.Over, flags.Keep, d.Reason)
	}
	mqtt := status.Listeners()[0]
	if route := mqtt.Stats.Routes[0]; route.Share != 0 {
		add("share %s %v%%", route.Upstream, route.Share)
	}
	for _, s := range mqtt.Shares.ByHand {
		add("share %s set %s instead of %v%%", s.Upstream, s.By, s.InFile)
	}
	for _, b := range status.Blocked() {
		subject, scope := "client "+b.ClientID, ""
		switch {
		case b.Username != "":
			subject = "user " + b.Username
		case b.Network.IsValid():
			subject = "network " + b.Network.String()
		}
		if b.Local {
			scope = " locally"
		}
		add("block %s for %v by %s%s", subject, b.Until.Sub(from).Round(time.Hour), b.By, scope)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
