package peers

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/slicesx"
)

const (
	maxReported = 64 // The number of endpoints that fit into a report's record.
	minFailing  = 2  // How many edges must see an endpoint fail. A single edge may have a network fault of its own.
)

// healthReport is what an edge has seen of endpoints, by endpointID: true means failing, false working.
type healthReport map[uint64]bool

// endpointID identifies an endpoint in a report. The lowest bit is free for its health.
func endpointID(addr string) uint64 { return xxhash.Sum64String(addr) &^ 1 }

func (r healthReport) failing(addrs []string) int {
	return slicesx.Count(addrs, func(addr string) bool { return r[endpointID(addr)] })
}

// suspects returns the endpoints that at least two edges, and more than half of those that report on them, have seen fail. If an edge
// sees more than half of all endpoints fail, its own network probably failed, so its report does not count. If more than half of all
// endpoints would be suspected, none is.
func suspects(addrs []string, reports []healthReport) []string {
	reports = slices.DeleteFunc(slices.Clone(reports), func(r healthReport) bool { return overHalf(r.failing(addrs), len(addrs)) })
	var out []string
	for _, addr := range addrs {
		working, failing := 0, 0
		for _, r := range reports {
			switch fails, reported := r[endpointID(addr)]; {
			case !reported:
			case fails:
				failing++
			default:
				working++
			}
		}
		if failing >= minFailing && failing > working {
			out = append(out, addr)
		}
	}
	if overHalf(len(out), len(addrs)) {
		return nil
	}
	return out
}

func overHalf(some, all int) bool { return 2*some > all }

// encodeReport returns what to report to other edges: the failing endpoints, and the working ones that others report as failing. It is
// empty if there are none, or if more than half of all endpoints fail.
func encodeReport(seen []balancer.HealthReport, others []healthReport) []byte {
	var b []byte
	failing := 0
	for _, o := range seen {
		id := endpointID(o.Addr)
		switch {
		case o.Bad:
			failing++
			id |= 1
		case !o.Good || !slices.ContainsFunc(others, func(r healthReport) bool { return r[id] }):
			continue
		}
		if len(b) < 8*maxReported {
			b = binary.BigEndian.AppendUint64(b, id)
		}
	}
	if overHalf(failing, len(seen)) {
		return nil
	}
	return b
}

func decodeReport(value []byte) healthReport {
	r := make(healthReport, len(value)/8)
	for ; len(value) >= 8; value = value[8:] {
		id := binary.BigEndian.Uint64(value)
		r[id&^1] = id&1 == 1
	}
	return r
}

func reportKey(upstream, member string) string { return upstream + " " + member }

// reportsOn returns the reports of other living members on an upstream, at most one of each member.
func reportsOn(upstream, self string, list []records.Record, alive map[string]bool) []healthReport {
	var reports []healthReport
	for _, r := range list {
		if r.Key == reportKey(upstream, r.Owner) && r.Owner != self && alive[r.Owner] {
			reports = append(reports, decodeReport(r.Value))
		}
	}
	return reports
}
