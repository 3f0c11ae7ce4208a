package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// The protocol matrix checks each promise (a row) for each protocol and each way in which its clients arrive (a column).
//
//	export MQEDGE_TEST_LONG=1                                     # otherwise each promise is checked for a third of the protocols, in one way
//	go test ./e2e -run TestProtocolMatrix -v                      # prints the table
//	go test ./e2e -run TestProtocolMatrix/memory/grpc/balancer    # one cell
//
// A new protocol needs an entry in protocols, and a test or an exception in each row of promises.

// promise is a row of the matrix.
type promise struct {
	name   string
	test   func(*rig)
	tested string            // the names of the protocols to which the test applies
	except map[string]string // by protocol: why the promise does not apply
}

// promises returns the rows. They list their protocols, so that a new one has empty cells until someone has considered them.
func promises() []promise {
	const (
		noRequests   = "The connection has no requests, so access is decided once. `mqedge kick` ends an open connection."
		noBodies     = "The connection has no bodies. The idle timeout covers all of it."
		neverIdle    = "EMQX reconnects only when it has a call to make, so idle gRPC connections stay open. Callers set the deadlines of calls."
		noHealthPath = "The listener has no health_path. Load balancers ask /readyz, which the row for open files covers."
		opaque       = "mqedge does not read what a tcp connection carries, and expects no response."
	)
	return []promise{
		{"allow and deny", allowAndDeny, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"deny after reload", denyAfterReload, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"deny when open", denyOnOpenConnections, "grpc http1 http2", map[string]string{"mqtt": noRequests, "mqtt_ws": noRequests, "terminated": noRequests, "tcp": noRequests}},
		{"blocked network", blockedNetwork, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"routes", routesRefuse, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"forwarded identity", forwardedIdentity, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"certificate", certificateIdentity, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"tls.identity", chosenIdentity, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"revocation", revocationClosesConnections, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"stricter TLS", stricterTLS, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"limit per address", limitPerAddress, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"half-open limit", halfOpenLimit, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"memory", memoryLimit, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"open files", openFilesLimit, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"health in a shortage", healthPathInAShortage, "mqtt_ws terminated http1 http2", map[string]string{"mqtt": noHealthPath, "tcp": noHealthPath, "grpc": noHealthPath}},
		{"source addresses", sourceAddresses, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"DNS outage", dnsOutage, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"silent endpoint", silentEndpoint, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"one client", oneClientEjectsNoEndpoint, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"readiness", readiness, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"handshake timeout", handshakeTimeout, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"idle timeout", idleTimeout, "mqtt mqtt_ws terminated tcp http1 http2", map[string]string{"grpc": neverIdle}},
		{"body timeout", bodyTimeout, "http1 http2", map[string]string{"mqtt": noBodies, "mqtt_ws": noBodies, "terminated": noBodies, "tcp": noBodies, "grpc": neverIdle}},
		{"endpoint timeout", endpointTimeout, "mqtt mqtt_ws terminated grpc http1 http2", map[string]string{"tcp": opaque}},
		{"shutdown order", shutdownOrder, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"access log", accessLogLines, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"refused", refusedList, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"Go's record layer", goRecordLayer, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
		{"remote is not localhost", remoteIsNotLocalhost, "mqtt mqtt_ws terminated tcp grpc http1 http2", nil},
	}
}

// columnsOf returns the columns for the values of a listener's protocol key.
func columnsOf(keys []string) []column {
	var columns []column
	for _, key := range keys {
		if key == "auto" {
			continue
		}
		variants := slices.DeleteFunc(protocols(), func(p protocol) bool { return p.key != key })
		if len(variants) == 0 {
			variants = []protocol{{name: key, key: key}}
		}
		for _, p := range variants {
			columns = append(columns, column{p, direct}, column{p, viaAuto}, column{p, viaBalancer})
		}
	}
	return columns
}

// cell reports whether the promise has a test for a column, or else the reason for the exception. An empty cell has neither.
func (p promise) cell(c column) (tested bool, exception string) {
	if c.way == viaAuto && c.notDetected != "" {
		return false, c.notDetected
	}
	return slices.Contains(strings.Fields(p.tested), c.name), p.except[c.name]
}

// protocolKeys returns the values of a listener's protocol key that the program accepts.
func protocolKeys(t testing.TB) []string {
	t.Helper()
	var schema struct {
		Properties struct {
			Listeners struct {
				AdditionalProperties struct {
					Properties struct {
						Protocol struct{ AnyOf []struct{ Enum []string } }
					}
				}
			}
		}
	}
	out, _, _ := run(t, "schema")
	must.Succeed(t, json.Unmarshal([]byte(out), &schema))
	var keys []string
	for _, choice := range schema.Properties.Listeners.AdditionalProperties.Properties.Protocol.AnyOf {
		keys = append(keys, choice.Enum...)
	}
	if len(keys) == 0 {
		t.Fatal("the schema does not list the protocols of a listener")
	}
	return keys
}

// inSample reports whether a cell is among those that make test runs. Each row has every third protocol, in one way. Both change
// from row to row, so that each column is used.
func inSample(row, col int, c column) bool {
	protocol, way := col/3, col%3
	if (row+protocol)%3 != 0 {
		return false
	}
	if c.notDetected != "" { // It has only two ways.
		return way == row/3%2*2
	}
	return way == (row/3+protocol)%3
}

func TestProtocolMatrixWithSimulatedClients(t *testing.T) {
	t.Parallel()
	rows, columns := promises(), columnsOf(protocolKeys(t))
	results := make([][]string, len(rows))
	var exceptions []string
	t.Cleanup(func() { t.Log(formatMatrix(rows, columns, results, exceptions)) })
	for i, row := range rows {
		results[i] = make([]string, len(columns))
		for j, c := range columns {
			name, result := fmt.Sprintf("%s/%s/%s", row.name, c.name, c.way), &results[i][j]
			switch tested, exception := row.cell(c); {
			case tested && !testneed.Long() && !inSample(i, j, c):
			case tested:
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					t.Cleanup(func() { *result = resultOf(t) })
					row.test(newRig(t, c))
				})
			case exception != "":
				if !slices.Contains(exceptions, exception) {
					exceptions = append(exceptions, exception)
				}
				*result = fmt.Sprintf("(%d)", 1+slices.Index(exceptions, exception))
			default:
				*result = "EMPTY"
				t.Errorf("the cell %s is empty: add the protocol to the row in promises, as tested or as an exception", name)
			}
		}
	}
}

func TestTheSampleOfTheMatrixHasEachPromiseAndEachColumn(t *testing.T) {
	t.Parallel()
	columns := columnsOf(protocolKeys(t))
	unused := slices.DeleteFunc(slices.Clone(columns), func(c column) bool { return c.way == viaAuto && c.notDetected != "" })
	for i, row := range promises() {
		cells := 0
		for j, c := range columns {
			if tested, _ := row.cell(c); tested && inSample(i, j, c) {
				cells++
				unused = slices.DeleteFunc(unused, func(u column) bool { return u.name == c.name && u.way == c.way })
			}
		}
		if cells == 0 {
			t.Errorf("make test does not check the promise %q", row.name)
		}
	}
	for _, c := range unused {
		t.Errorf("make test checks no promise for %s/%s", c.name, c.way)
	}
}

func TestANewProtocolHasEmptyCellsInTheMatrix(t *testing.T) {
	t.Parallel()
	columns := columnsOf([]string{"quic"})
	if len(columns) != 3 {
		t.Fatalf("%d columns, want one for each way", len(columns))
	}
	for _, row := range promises() {
		for _, c := range columns {
			if tested, exception := row.cell(c); tested || exception != "" {
				t.Errorf("the cell %s/%s/%s is not empty", row.name, c.name, c.way)
			}
		}
	}
}

func resultOf(t *testing.T) string {
	switch {
	case t.Failed():
		return "FAIL"
	case t.Skipped():
		return "skip"
	}
	return "ok"
}

// formatMatrix returns the table and its exceptions. Cells that were not run are blank.
func formatMatrix(rows []promise, columns []column, results [][]string, exceptions []string) string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "each protocol is served directly, through auto, and behind a load balancer\n\n")
	for group := range slices.Chunk(columns, 3) {
		fmt.Fprint(table, "\t", group[0].name)
	}
	for i, row := range rows {
		fmt.Fprint(table, "\n", row.name)
		for group := range slices.Chunk(results[i], 3) {
			fmt.Fprintf(table, "\t%-4s %-4s %-4s", group[0], group[1], group[2])
		}
	}
	fmt.Fprint(table, "\n\n")
	for i, reason := range exceptions {
		fmt.Fprintf(table, "(%d) %s\n", i+1, reason)
	}
	table.Flush()
	return text.String()
}
