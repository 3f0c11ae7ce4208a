package nodenames

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
)

// drawnSite is a random file together with the truth about it. Its hosts, servers and nodes take their names from one small set.
type drawnSite struct {
	file     string
	evidence Evidence
	cluster  []string
	truth    map[string]string // EMQX's name for each address of a broker.
	knowable bool              // The file and the groups show all ports of each node.
}

func drawSite(r *rand.Rand) drawnSite {
	s := drawnSite{truth: map[string]string{}, evidence: Evidence{Reported: map[string]string{}}}
	sometimes := func() bool { return r.IntN(3) == 0 }
	hosts, perHost := r.Perm(6)[:1+r.IntN(4)], 1+r.IntN(2)
	hostFormat := []string{"10.0.0.%d", "node%d", "node%d.example", "[fd00::%d]"}[r.IntN(4)]
	hasServers, hasWritten, isReported, isCluster := sometimes(), sometimes(), sometimes(), sometimes()
	if sometimes() {
		s.evidence.Groups = [][]int{{1883, 8083, 8883}, {21883, 28083, 28883}}
	}
	s.knowable = s.evidence.Groups != nil || perHost == 1 && len(hosts) > 1
	var lines []string
	for _, service := range []struct {
		head     string
		port     int
		isBroker bool
	}{
		{"plain mqtt", 1883, true}, {"again mqtt", 1883, true}, {"ws mqtt_ws", 8083, true}, {"secured tcp", 8883, true},
		{"calls grpc", 9000, false}, {"emqx_hooks tcp", 9001, false}, {"emqx_dashboard http", 18083, false}, {"cache tcp", 11211, false},
	} {
		isFirst, line := lines == nil, service.head
		if !isFirst && sometimes() {
			continue
		}
		if sometimes() {
			line += " strict"
		}
		for position, i := range r.Perm(len(hosts) * perHost) {
			address := fmt.Sprintf(hostFormat+":%d", hosts[i/perHost], service.port+20000*(i%perHost))
			line += " " + address
			if hasServers {
				line += fmt.Sprint("/node", []int{i, i, position}[len(lines)%3])
			}
			if isFirst && hasWritten && sometimes() {
				line += fmt.Sprint("=node", i)
			}
			if service.isBroker {
				s.truth[address] = fmt.Sprint("emqx@", i)
			}
			wasAsked := strings.Contains(service.head, "mqtt")
			if wasAsked && isReported && !sometimes() {
				s.evidence.Reported[address] = s.truth[address]
			}
			if wasAsked && isCluster {
				s.cluster = append(s.cluster, address)
			}
		}
		lines = append(lines, line)
	}
	s.file = strings.Join(lines, ";\n")
	return s
}

// namedEndpoint is an endpoint of a drawn site with the node that it gets.
type namedEndpoint struct {
	configs.Endpoint
	result    string
	keepsHash bool // It is in a strict hash over brokers that may be independent.
}

func (s drawnSite) name() (all []namedEndpoint) {
	c, brokers := configOf(s.file)
	s.evidence.Brokers = brokers
	nodes, _ := New(c, s.evidence).Endpoints([][]string{s.cluster})
	for name, u := range c.Upstreams {
		keepsHash := u.HashStrict && len(u.Endpoints) > 1 && s.cluster == nil
		for _, e := range u.Endpoints {
			all = append(all, namedEndpoint{e, cmp.Or(nodes[name][e.Address], e.Node), keepsHash})
		}
	}
	return all
}

// violation returns the promise that the node of a breaks, alone or together with b, or "".
func (s drawnSite) violation(a, b namedEndpoint) string {
	hostOfA, _ := split(a.Address)
	hostOfB, _ := split(b.Address)
	isBroker, isOneNode := s.truth[a.Address] != "", s.truth[a.Address] == s.truth[b.Address]
	isWritten := strings.Contains(s.file, "="+a.result)
	suggestsB := a.result == b.Name || a.result == strings.TrimSuffix(hostOfB, ".example")
	switch {
	case (a.Node != "" || a.keepsHash || !isBroker) && a.result != a.Node:
		return "written names, strict hashes and other services stay as they are"
	case a.keepsHash || !isBroker:
	case s.knowable && (a.result == "" || isOneNode && !b.keepsHash && a.result != b.result):
		return "all ports of a node have its name"
	case a.result == "":
	case a.result == b.result && !isOneNode:
		return "a name stands for one node"
	case isWritten:
	case differ(s.evidence.Reported[a.Address], a.result):
		return "EMQX's name wins"
	case suggestsB && hostOfA != hostOfB:
		return "no node has the name of another machine"
	}
	return ""
}

func TestNamesKeepTheirPromisesAtRandomSites(t *testing.T) {
	for seed := range uint64(3000) {
		site := drawSite(rand.New(rand.NewPCG(seed, 0)))
		endpoints := site.name()
		for _, a := range endpoints {
			for _, b := range endpoints {
				if promise := site.violation(a, b); promise != "" {
					t.Fatalf("seed %d breaks %q:\n%+v\n%+v\n%+v", seed, promise, a, b, site)
				}
			}
		}
	}
}
