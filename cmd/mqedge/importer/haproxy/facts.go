package haproxy

import (
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// test is one test of an ACL: about addresses, about the number of connections from an address, or about something that mqedge cannot
// evaluate.
type test struct {
	from convert.Addresses // clients for whom it is true; with a limit, from that number on

	files []addressFile // that some of them come from

	limit int
	below bool // it is true below the limit instead

	unknown string // its subject, if mqedge cannot evaluate it
	usual   bool   // the result of an unknown test for nearly all clients
	request bool   // it is about the content of an HTTP request

	text textTest // if it is also a condition of routes
}

// situation is what is assumed about a connection, apart from its address.
type situation struct {
	connections int             // from this address
	open        map[string]bool // unknown tests that may be true or false; others have their usual result
	asked       []string        // tests about the request that are true
	listedIn    string          // The client is assumed to be in this file of addresses.
}

func (t test) holds(s situation) answer {
	switch {
	case t.limit > 0 && t.below:
		return exactly(when(s.connections < t.limit).Or(t.from.Not()))
	case t.limit > 0:
		return exactly(when(s.connections >= t.limit).And(t.from))
	case slices.ContainsFunc(t.files, func(f addressFile) bool { return f.name == s.listedIn }):
		return exactly(convert.Everyone())
	case t.unknown == "":
		return exactly(t.from)
	case s.open[t.unknown]:
		return answer{perhaps: convert.Everyone()}
	}
	return exactly(when(t.usual || slices.Contains(s.asked, t.unknown)))
}

func when(holds bool) convert.Addresses {
	if holds {
		return convert.Everyone()
	}
	return convert.Addresses{}
}

func known(holds bool) []test { return []test{{from: when(holds)}} }

func unknown(words []string) test { return test{unknown: strings.Join(words, " ")} }

// test parses the words of a test: subject, flags, and values, any of which may match. The protocol of the listener decides some tests,
// since only MQTT passes a listener for MQTT.
func (r *ruleReader) test(l *line, words []string) []test {
	if len(words) == 0 {
		return []test{{unknown: "{ }"}}
	}
	written := words
	words = joinSample(words)
	t, text, listener := unknown(words), strings.ToLower(strings.Join(words, " ")), r.listener
	name, _, _ := strings.Cut(strings.ToLower(words[0]), "(")
	if r.lacksSample(l, words[0], len(words) > 1) {
		return []test{{text: textTest{key: hashKey(words[0])}}} // The key lets [ruleReader.condition] recognise a server name.
	}
	t.text = r.parseTextTest(words)
	t.text.spaceInSample = changedBySpace(written, t.text.key)
	r.importer.noteValues(l, t.text)
	if t.text.matchesNobody() {
		return []test{{text: t.text}}
	}
	mqtt, required := listener.Protocol == "mqtt", listener.TLS != nil && listener.TLS.ClientAuth == "require"
	values := words[1:]
	switch {
	case name == "src" && !r.changed:
		return r.sources(l, values)
	case strings.HasSuffix(name, "_conn_cur"):
		return []test{r.limit(l, name, values, t)}
	case name == "always_true" || name == "always_false":
		return known(name == "always_true")
	case isMQTT(text):
		if mqtt {
			return known(true)
		}
		t.usual = true
	case name == "req.len" || name == "req_len":
		const minConnect = 14 // bytes
		holds, limit := compare(minConnect, values)
		if mqtt && limit < minConnect {
			return known(holds)
		}
		t.usual = holds
	case strings.HasPrefix(name, "req.ssl_hello") || strings.HasPrefix(name, "req_ssl_hello"):
		if mqtt || listener.TLS != nil {
			return known(false)
		}
		t.usual = true
	case name == "ssl_fc" && (len(values) == 0 || slices.Equal(values, []string{"1"})):
		return known(listener.TLS != nil)
	case name == "ssl_fc" && slices.Equal(values, []string{"0"}):
		return known(listener.TLS == nil)
	case (name == "ssl_c_used" || name == "ssl_fc_has_crt") && len(values) == 0, name == "ssl_c_verify" && slices.Equal(values, []string{"0"}):
		if required {
			return known(true)
		}
	case name == "dst_port":
		if holds, ok := ofAll(listener, values); ok {
			return known(holds)
		}
	case listener.Protocol == "mqtt_ws" && ofEveryWebSocket.MatchString(text), listener.Protocol == "grpc" && ofEveryCall.MatchString(text):
		return known(true)
	case listener.Protocol == "grpc" && ofNoCall.MatchString(text), r.shared && r.calls == requests && ofOnlyCalls.MatchString(text):
		return known(false)
	case isRequest(name, text):
		if mqtt && !r.section.http() {
			return known(false)
		}
		t.request = true
	case !isShare(text):
		t.usual = usually(name, values)
	}
	return []test{t}
}

// These tests are true of all requests that a listener for MQTT over WebSocket or for gRPC serves.
var (
	ofEveryWebSocket = regexp.MustCompile(`^(method get|(req\.)?hdr(_beg|_sub)?\((upgrade|connection|sec-websocket-(key|version|protocol))\)( -i| -m (str|beg|sub))* (websocket|upgrade|mqtt|-m found))$`)
	ofEveryCall      = regexp.MustCompile(`^(method post|(req\.)?hdr(_beg|_sub)?\(content-type\)( -i| -m (beg|sub))* application/grpc)$`)
)

// These tests tell calls from the other requests at an address that has both. HTTP/2 forbids the headers of an upgrade.
var (
	ofNoCall    = regexp.MustCompile(`^(req\.)?hdr(_beg|_sub)?\((upgrade|connection)\)( -i| -m (str|beg|sub))* (websocket|upgrade|-m found)$`)
	ofOnlyCalls = regexp.MustCompile(`^(req\.)?hdr(_beg|_sub)?\(content-type\)( -i| -m (beg|sub))* application/grpc$`)
)

// countsServers reports whether a test is about the state of servers, and not about the client.
func countsServers(text string) bool {
	return slices.ContainsFunc([]string{"nbsrv", "srv_", "connslots", "be_conn", "queue", "avg_queue"}, func(start string) bool { return strings.HasPrefix(text, start) })
}

// isShare reports whether a test selects a part of the clients, by chance or by a hash.
func isShare(text string) bool {
	return strings.HasPrefix(text, "rand") || strings.Contains(text, ",mod(")
}

// usually returns the result of a comparison with a number for nearly all clients: counters about a client's behaviour are 0, and there are
// servers.
func usually(name string, values []string) bool {
	count := 0
	if strings.Contains(name, "srv") || strings.HasPrefix(name, "connslots") || strings.HasPrefix(name, "be_conn_free") {
		count = math.MaxInt
	}
	holds, _ := compare(count, values)
	return holds
}

// compare compares a number with a limit, which may follow an operator. An invalid comparison is false.
func compare(n int, values []string) (holds bool, limit int) {
	op, text := "eq", at(values, 0)
	if len(values) == 2 {
		op, text = values[0], values[1]
	}
	limit, err := strconv.Atoi(text)
	if err != nil || len(values) > 2 {
		return false, math.MaxInt
	}
	return op == "eq" && n == limit || op == "lt" && n < limit || op == "le" && n <= limit || op == "gt" && n > limit || op == "ge" && n >= limit, limit
}

// isMQTT reports whether a test detects MQTT: with HAProxy's own function, or by the first bytes of CONNECT.
func isMQTT(text string) bool {
	payload := strings.HasPrefix(text, "req.payload") || strings.HasPrefix(text, "payload")
	return strings.Contains(text, "mqtt_is_valid") && !strings.HasSuffix(text, " 0") ||
		payload && (strings.HasSuffix(text, "(0,1) -m bin 10") || strings.Contains(text, "4d515454") || strings.HasSuffix(text, "-m str mqtt"))
}

// isRequest reports whether a test is about a public part of HTTP requests, and not about a secret such as a password.
func isRequest(name, text string) bool {
	about := []string{"path", "base", "url", "method", "meth_", "req.proto_http", "req_proto_http"}
	if strings.Contains(name, "hdr") {
		_, name, _ = strings.Cut(text, "(")
		about = []string{"host", "upgrade", "connection", "sec-websocket"}
	}
	return name == "http" || slices.ContainsFunc(about, func(start string) bool { return strings.HasPrefix(name, start) })
}

// ofAll reports whether all ports of a listener are among the values, or none; otherwise ok is false.
func ofAll(l *configs.Listener, values []string) (holds, ok bool) {
	ports := convert.Ports(l.Bind)
	in := slicesx.Count(ports, func(port int) bool { return slices.Contains(values, strconv.Itoa(port)) })
	plain := !slices.ContainsFunc(values, func(v string) bool { _, ok := convert.Number(v); return !ok && v != "eq" })
	return in > 0, plain && (in == 0 || in == len(ports))
}

// sources parses the values of src, some of which may be in files.
func (r *ruleReader) sources(l *line, values []string) []test {
	var known []netip.Prefix
	var files []addressFile
	var tests []test
	open := func(what string) { tests = append(tests, test{unknown: "src " + what}) }
	for i := 0; i < len(values); i++ {
		switch flag := values[i]; flag {
		case "-f":
			i++
			from, err := r.addressesIn(at(values, i))
			known = append(known, from...)
			if err == nil {
				files = append(files, addressFile{l, at(values, i), len(from) == 0})
			} else {
				if l != nil {
					r.importer.note(l, "%v: run the import on a host that has this file, so that its addresses are imported", err)
				}
				open("-f " + at(values, i))
			}
		case "-m":
			if i++; at(values, i) != "ip" {
				return []test{unknown(append([]string{"src"}, values...))}
			}
		case "-u":
			i++
		case "-i", "-n", "-M", "--":
		default:
			if p, ok := network(flag); ok {
				known = append(known, p...)
			} else {
				open(flag)
			}
		}
	}
	return append(tests, test{from: convert.From(known...), files: files})
}

// addressesIn reads a file with one address per line.
func (r *ruleReader) addressesIn(name string) ([]netip.Prefix, error) {
	data, err := contents(r.importer.File(name))
	if err != nil {
		return nil, err
	}
	var all []netip.Prefix
	for text := range strings.Lines(string(data)) {
		if text = strings.TrimSpace(text); text == "" || text[0] == '#' {
			continue
		}
		p, ok := network(strings.Fields(text)[0]) // in a map, a value follows
		if !ok {
			return all, fmt.Errorf("%s: %s is not an address", name, convert.Quote(text))
		}
		all = append(all, p...)
	}
	return all, nil
}

// network parses an address or a range, also with a mask such as 255.0.0.0. HAProxy compares IPv4 addresses with IPv6 ranges as if they
// began with ::ffff:.
func network(text string) ([]netip.Prefix, bool) {
	if address, mask, ok := strings.Cut(text, "/"); ok && strings.Contains(mask, ".") {
		m, err := netip.ParseAddr(mask)
		if err != nil || !m.Is4() {
			return nil, false
		}
		bits := 0
		for _, b := range m.AsSlice() {
			for ; b&0x80 != 0; b <<= 1 {
				bits++
			}
		}
		if p, err := netip.MustParseAddr("255.255.255.255").Prefix(bits); err != nil || p.Addr() != m {
			return nil, false
		}
		text = address + "/" + strconv.Itoa(bits)
	}
	p, ok := convert.Prefix(text)
	if !ok {
		return nil, false
	}
	if p.Contains(netip.MustParseAddr("::ffff:0:0")) {
		return []netip.Prefix{p, netip.PrefixFrom(netip.IPv4Unspecified(), 0)}, true
	}
	return []netip.Prefix{p}, true
}

func at(words []string, i int) string {
	if i < len(words) {
		return words[i]
	}
	return ""
}
