package peers

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// report makes one in which "-a" fails and "+b" works.
func report(endpoints ...string) healthReport {
	r := healthReport{}
	for _, e := range endpoints {
		r[endpointID(e[1:])] = e[0] == '-'
	}
	return r
}

func TestAnEndpointIsSuspectedIfMostEdgesThatUsedItSawItFail(t *testing.T) {
	four := []string{"a", "b", "c", "d"}
	for name, c := range map[string]struct {
		addrs   []string
		reports []healthReport
		want    []string
	}{
		"no reports":                 {four, nil, nil},
		"one edge":                   {four, []healthReport{report("-a")}, nil},
		"two edges":                  {four, []healthReport{report("-a"), report("-a")}, []string{"a"}},
		"two of three":               {four, []healthReport{report("-a"), report("-a"), report("+a")}, []string{"a"}},
		"two of four":                {four, []healthReport{report("-a"), report("-a"), report("+a"), report("+a")}, nil},
		"others do not report on it": {four, []healthReport{report("-a"), report("-a"), report("+b"), report(), report("-c")}, []string{"a"}},
		"half of the pool":           {four, []healthReport{report("-a", "-b"), report("-a", "-b")}, []string{"a", "b"}},
		"more than half of the pool": {four, []healthReport{report("-a", "-b"), report("-a", "-b"), report("-c"), report("-c")}, nil},
		"one edge sees most fail":    {four, []healthReport{report("-a", "-b", "-c"), report("-a")}, nil},
		"many edges see all fail":    {four, []healthReport{report("-a", "-b", "-c", "-d"), report("-a", "-b", "-c", "-d"), report("-a", "-b", "-c", "-d")}, nil},
		"the only endpoint":          {[]string{"a"}, []healthReport{report("-a"), report("-a")}, nil},
		"one of two":                 {[]string{"a", "b"}, []healthReport{report("-a"), report("-a")}, []string{"a"}},
		"an unknown endpoint":        {four, []healthReport{report("-x"), report("-x")}, nil},
		"no endpoints":               {nil, []healthReport{report("-x"), report("-x")}, nil},
	} {
		if got := suspects(c.addrs, c.reports); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestNoMinorityMakesASuspectAndNoMajoritySuspectsMoreThanHalf(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		addrs := make([]string, 1+random.IntN(8))
		for i := range addrs {
			addrs[i] = fmt.Sprint(i)
		}
		against, rest := random.IntN(6), 1+random.IntN(6)
		// Those against report any endpoints as failing. For the rest all work.
		var reports []healthReport
		for i := range against + rest {
			r := healthReport{}
			for _, addr := range addrs {
				if i >= against {
					r[endpointID(addr)] = false
				} else if random.IntN(2) == 0 {
					r[endpointID(addr)] = true
				}
			}
			reports = append(reports, r)
		}
		random.Shuffle(len(reports), func(i, j int) { reports[i], reports[j] = reports[j], reports[i] })
		got := suspects(addrs, reports)
		if against <= rest && len(got) > 0 {
			t.Fatalf("%d edges against %d suspect %v of %v", against, rest, got, addrs)
		}
		if 2*len(got) > len(addrs) {
			t.Fatalf("%v out of %v", got, addrs)
		}
		// The report of an edge whose network failed does not count.
		all := healthReport{}
		for _, addr := range addrs {
			all[endpointID(addr)] = true
		}
		if with := suspects(addrs, append(slices.Clone(reports), all)); !slices.Equal(got, with) {
			t.Fatalf("%v became %v by an edge that sees all fail", got, with)
		}
	}
}

func TestAReportHasFailingEndpointsAndThoseThatWorkDespiteOtherReports(t *testing.T) {
	seen := []balancer.HealthReport{{Addr: "a", Bad: true}, {Addr: "b", Good: true}, {Addr: "c", Good: true}, {Addr: "d"}}
	got := decodeReport(encodeReport(seen, []healthReport{report("-b", "-d"), report("+c")}))
	if want := report("-a", "+b"); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%v, want %v", got, want)
	}
	if got := encodeReport(seen[1:], nil); len(got) > 0 {
		t.Errorf("reports %x though nothing is wrong", got)
	}
	for i := range seen[:3] {
		seen[i] = balancer.HealthReport{Addr: seen[i].Addr, Bad: true}
	}
	if got := encodeReport(seen, nil); len(got) > 0 {
		t.Errorf("an edge that sees three of four fail reports %x", got)
	}
	many := make([]balancer.HealthReport, 1000)
	for i := range many {
		many[i] = balancer.HealthReport{Addr: fmt.Sprint(i), Bad: i < 400}
	}
	if got := encodeReport(many, nil); len(got) != 512 {
		t.Errorf("%d bytes", len(got))
	}
}

func TestOneReportOfEachLivingMemberCounts(t *testing.T) {
	fact := func(key, owner string) records.Record {
		return records.Record{Key: key, Owner: owner, Value: binary.BigEndian.AppendUint64(nil, endpointID("a")|1)}
	}
	alive := map[string]bool{"x": true, "y": true, "self": true}
	got := reportsOn("emqx", "self", []records.Record{
		fact("emqx x", "x"), fact("emqx z", "x"), fact("emqx dead", "dead"), fact("emqx self", "self"), fact("hooks y", "y"), fact("emqx y", "y"),
	}, alive)
	if len(got) != 2 || !got[0][endpointID("a")] {
		t.Errorf("%v", got)
	}
}

func FuzzHealthReport(f *testing.F) {
	f.Add([]byte("12345678abcdefg"))
	testfuzz.Fuzz(f, func(t *testing.T, value []byte) {
		if r := decodeReport(value); len(r) > len(value)/8 {
			t.Errorf("%d endpoints in %d bytes", len(r), len(value))
		}
	})
}
