package e2e

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// balanceCase is one port of the original, with its own upstream.
type balanceCase struct {
	method  string
	servers string // Each letter is a broker. X and Y are down, and those after a bar are backups.
	web     bool
	to      netip.AddrPort
	lines   [2]int // The first and the last in the file.
}

func balanceCases(program string) (all []*balanceCase) {
	const clientID = "req.payload(0,0),mqtt_field_value(connect,client_identifier)"
	methods := map[string][]string{
		"nginx": {"", "least_conn;", "hash $remote_addr;", "least_conn; hash site-$binary_remote_addr consistent;", "hash $server_addr;", "ip_hash;"},
		"haproxy": {
			"", "option allbackups", "balance first", "balance source", "balance source\n hash-type consistent\n option allbackups",
			"balance hash src,ipmask(24)", "stick-table type ip size 1k\n stick on src", "stick-table type ip size 1\n stick on dst",
			"tcp-request inspect-delay 1m\n tcp-request content reject unless { req.payload(0,0),mqtt_is_valid }\n" +
				" stick-table type string size 1k\n stick on " + clientID,
		},
	}
	pools := []string{"abc", "Xab", "a|b", "X|ab", "XY|ab"}
	for i, method := range methods[program] {
		for j, servers := range pools {
			if !isSampled(i+j, len(pools)) { // Each method keeps one pool.
				continue
			}
			to := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(9100+len(all)))
			all = append(all, &balanceCase{method: method, servers: servers, web: method == "ip_hash;", to: to})
		}
	}
	return all
}

func brokerIP(letter rune) string { return fmt.Sprint("127.9.1.", int(letter)) }

// text returns the part of the configuration for a case. HAProxy checks only the brokers that are down, so a busy host loses none.
func (c *balanceCase) text(program string) string {
	name, port, servers, backup := fmt.Sprint("case", c.to.Port()), 1883, "", ""
	if c.web {
		port = 80
	}
	for _, letter := range c.servers {
		switch {
		case letter == '|':
			backup = " backup"
		case program == "nginx":
			servers += fmt.Sprintf("server %s:%d%s; ", brokerIP(letter), port, backup)
		case letter < 'a':
			servers += fmt.Sprintf(" server %c %s:%d check inter 1h\n", letter, brokerIP(letter), port)
		default:
			servers += fmt.Sprintf(" server %c %s:%d%s\n", letter, brokerIP(letter), port, backup)
		}
	}
	pass := "proxy_pass " + name + ";"
	switch {
	case program == "haproxy":
		return fmt.Sprintf("listen %s\n bind %s\n %s\n%s", name, c.to, c.method, servers)
	case c.web:
		pass = "location / { proxy_pass http://" + name + "; }"
	}
	return fmt.Sprintf("upstream %s { %s%s }\nserver { listen %s; %s }\n", name, servers, c.method, c.to, pass)
}

// balanceFile returns a configuration with all cases. Those for HTTP come last.
func balanceFile(program string, cases []*balanceCase) string {
	text := "global\n max-spread-checks 1ms\ndefaults\n mode tcp\n timeout connect 1m\n timeout client 1m\n timeout server 1m\n"
	if program == "nginx" {
		text = loadStream() + "error_log stderr; events { worker_connections 4000; }\nstream {\n"
	}
	for i, c := range cases {
		if c.web && !cases[i-1].web {
			text += "}\nhttp { access_log off;\n"
		}
		c.lines[0] = strings.Count(text, "\n") + 1
		text += c.text(program)
		c.lines[1] = strings.Count(text, "\n")
	}
	if program == "nginx" {
		text += "}\n"
	}
	return text
}

// noted reports whether a line of the case has a note that begins with a text.
func (c *balanceCase) noted(notes, text string) bool {
	for note := range strings.Lines(notes) {
		var line int
		_, place, _ := strings.Cut(note, ".conf:")
		if fmt.Sscanf(place, "%d:", &line); c.lines[0] <= line && line <= c.lines[1] && strings.Contains(note, "stricter than before: "+text) {
			return true
		}
	}
	return false
}

// clients returns the source address and the client id of each connection. Every address, network and id comes several times in a row,
// so that no rotation keeps it on one broker by chance.
func (c *balanceCase) clients() (all [][2]string) {
	if c.servers == "abc" { // One site has so many devices that a hash with a load bound would split it.
		for i := range 110 {
			all = append(all, [2]string{"127.1.0.1", fmt.Sprint("probe", 1000+i)})
		}
	}
	for network := 1; network <= 12; network++ {
		for i, host := range []int{1, 1, 2} {
			all = append(all, [2]string{fmt.Sprintf("127.1.%d.%d", network, host), fmt.Sprint("probe", 2*network+(i+1)/2)})
		}
	}
	return all
}

// meetings is what a program has done with the clients of a case.
type meetings struct {
	together []string // What clients have in common if they always get the same broker.
	brokers  []string
}

// meet connects the clients of a case, which stay until the last one is served.
func (c *comparison) meet(t *testing.T, bc *balanceCase) (m meetings) {
	t.Helper()
	type group struct{ kind, value string }
	together := map[string]bool{"address": true, "network": true, "client id": !bc.web, "nothing": true}
	brokerOf, used := map[group]string{}, map[string]bool{}
	must.Succeed(t, c.host.do(func() error {
		for _, client := range bc.clients() {
			source, id := client[0], client[1]
			c.backends.record(id, nil)
			conn, err := (&net.Dialer{Timeout: patience(), LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}).Dial("tcp", bc.to.String())
			if err != nil {
				return err
			}
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(patience()))
			if bc.web {
				err = probe{method: "GET", target: "/", host: "edge.example"}.request(conn, id)
			} else {
				err = writeAndAwaitResponse(conn, conn, testmqtt.Connect(id, 0))
			}
			d := c.backends.delivery(id)
			if d == nil {
				return fmt.Errorf("%+v: client %v is refused: %w", *bc, client, err)
			}
			used[d.backend] = true
			for _, g := range []group{{"address", source}, {"network", source[:strings.LastIndex(source, ".")]}, {"client id", id}, {"nothing", ""}} {
				if before, seen := brokerOf[g]; seen && before != d.backend {
					together[g.kind] = false
				}
				brokerOf[g] = d.backend
			}
		}
		return nil
	}))
	maps.DeleteFunc(together, func(_ string, always bool) bool { return !always })
	return meetings{slices.Sorted(maps.Keys(together)), slices.Sorted(maps.Keys(used))}
}

// importAndStart imports a configuration and runs the result. The function that it returns replaces mqedge by the original, which
// also gets the lines in extra.
func (c *comparison) importAndStart(t *testing.T, text string) (notes string, switchBack func(extra string)) {
	t.Helper()
	dir := t.TempDir()
	conf, pidFile := filepath.Join(dir, c.name+".conf"), filepath.Join(dir, "pid")
	mustWrite(t, conf, []byte(text))
	config, notes, status := run(t, "import", c.name, conf)
	if status != 0 {
		t.Fatalf("the import exits with %d:\n%s", status, notes)
	}
	e := newEdge(t, config)
	c.host.adopt(e)
	e.launch()
	e.awaitReady()
	return notes, func(extra string) {
		e.end()
		mustWrite(t, conf, []byte(text+extra))
		runOther(t, c.host.command(c.binary, c.args(conf, pidFile)...), pidFile)
	}
}

// TestLongAnImportKeepsTheSameSimulatedClientsTogether compares mqedge with nginx and HAProxy, which are the only oracle.
func TestLongAnImportKeepsTheSameSimulatedClientsTogether(t *testing.T) {
	t.Parallel()
	for _, o := range originals() {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			c, cases := newComparison(t, o, "balance"), balanceCases(o.name)
			for _, letter := range "abc" {
				go c.backends.serveMQTT(c.host.listen(brokerIP(letter) + ":1883"))
				c.backends.serveWeb(t, c.host.listen(brokerIP(letter)+":80"))
			}
			notes, switchBack := c.importAndStart(t, balanceFile(o.name, cases))
			var all []meetings
			for _, bc := range cases {
				all = append(all, c.meet(t, bc))
			}
			c.awaitChecks(t, cases, switchBack)
			for i, bc := range cases {
				got, want := all[i], c.meet(t, bc)
				split := slices.ContainsFunc(want.together, func(kind string) bool { return !slices.Contains(got.together, kind) })
				// The note for balance first says that it may choose another broker. It does not excuse a split.
				alike := !split && (slices.Equal(got.brokers, want.brokers) || bc.noted(notes, "imported as balance: first"))
				if !alike && (bc.servers != "XY|ab" || !bc.noted(notes, "only the first backup")) {
					t.Errorf("%s\nmqedge: %+v\n%s: %+v", bc.text(o.name), got, o.name, want)
				}
			}
		})
	}
}

// awaitChecks starts the original, and returns when it knows which brokers are down. nginx learns that from its clients.
func (c *comparison) awaitChecks(t *testing.T, cases []*balanceCase, start func(extra string)) {
	t.Helper()
	if c.name == "nginx" {
		start("")
		return
	}
	gate := fmt.Sprintf("listen gate\n bind 127.0.0.1:9099\n server a %s:1883\n", brokerIP('a'))
	for _, bc := range cases {
		for _, letter := range bc.servers {
			if letter < 'a' {
				gate += fmt.Sprintf(" tcp-request connection reject if { srv_is_up(case%d/%c) }\n", bc.to.Port(), letter)
			}
		}
	}
	start(gate)
	eventually(t, func() string {
		if c.deliver(t, probe{protocol: overMQTT, source: "127.0.0.1", to: netip.MustParseAddrPort("127.0.0.1:9099")}) == nil {
			return "HAProxy has not checked all brokers yet"
		}
		return ""
	})
}
