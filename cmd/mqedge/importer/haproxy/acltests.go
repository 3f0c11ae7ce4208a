package haproxy

import (
	"errors"
	"fmt"
	"io/fs"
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

// aclTest is one test of an ACL. It is an address test, such as "src 10.0.0.0/8", a connection limit, such as "src_conn_cur ge 10", or a
// non-address test, such as "path /mqtt". A test of src that the importer cannot evaluate, such as one with an unreadable file, also counts
// as a non-address test. The zero value is an address test that is false for everybody.
type aclTest struct {
	addresses convert.Addresses // The clients for whom the test is true, or whose connections count towards connLimit.
	files     []addressFile     // The files from which some of the addresses were read.

	connLimit      int  // If not 0, the test is true from this number of connections on.
	trueBelowLimit bool // The test is true below connLimit instead.

	nonAddressExpr string // The text of a non-address test, or "".
	usuallyTrue    bool   // Nearly all clients pass the non-address test.
	aboutRequest   bool   // The test is about the content of an HTTP request.

	text textTest // The test as a condition of routes, if they can express it.
}

// assumptions supply what ACLs can test besides the client's address. With these fixed, a rule reduces to a set of addresses, which allow
// and deny can express.
type assumptions struct {
	connections int             // The number of connections from the client's address.
	undecided   map[string]bool // Non-address tests that may be true or false. The others have their usual result.
	assumedTrue []string        // Tests about the request that are true.
	listedIn    string          // An empty address file that is treated as listing everybody, to see whether it is a blocklist.
}

// ordinaryClient assumes a client without other connections, for whom each non-address test has its usual result.
func ordinaryClient() assumptions { return assumptions{} }

// trueFor returns the client addresses for which the test is definitely true, and those for which it is possibly true.
func (t aclTest) trueFor(assume assumptions) addressBounds {
	switch {
	case t.connLimit > 0 && t.trueBelowLimit:
		return exactly(everyoneIf(assume.connections < t.connLimit).Or(t.addresses.Not()))
	case t.connLimit > 0:
		return exactly(everyoneIf(assume.connections >= t.connLimit).And(t.addresses))
	case slices.ContainsFunc(t.files, func(f addressFile) bool { return f.name == assume.listedIn }):
		return exactly(convert.Everyone())
	case t.nonAddressExpr == "":
		return exactly(t.addresses)
	case assume.undecided[t.nonAddressExpr]:
		return addressBounds{possibly: convert.Everyone()}
	}
	return exactly(everyoneIf(t.usuallyTrue || slices.Contains(assume.assumedTrue, t.nonAddressExpr)))
}

func everyoneIf(holds bool) convert.Addresses {
	if holds {
		return convert.Everyone()
	}
	return convert.Addresses{}
}

func constantTest(holds bool) []aclTest { return []aclTest{{addresses: everyoneIf(holds)}} }

func nonAddressTest(words []string) aclTest { return aclTest{nonAddressExpr: strings.Join(words, " ")} }

// parseTest parses the words of an ACL: a sample (what to read, such as src or path), flags and values. The returned tests are ORed. Some
// are constant for the listener: for example, all clients of an mqtt listener pass mqtt_is_valid.
func (r *ruleReader) parseTest(l *line, words []string) []aclTest {
	if len(words) == 0 {
		return []aclTest{{nonAddressExpr: "{ }"}}
	}
	written := words
	words = joinSample(words)
	t, expr, listener := nonAddressTest(words), strings.ToLower(strings.Join(words, " ")), r.listener
	name, _, _ := strings.Cut(strings.ToLower(words[0]), "(")
	if hasValues := len(words) > 1; r.sampleIsAlwaysEmpty(l, words[0], hasValues) {
		// False for everybody. The key remains, because parseCondition drops a redundant ClientHello test next to any sni test.
		return []aclTest{{text: textTest{key: configKeyOf(words[0])}}}
	}
	t.text = r.parseTextTest(words)
	t.text.spaceInSample = misreadAfterSpace(written, t.text.key) // HAProxy misreads "path, lower", which gets a note.
	r.importer.noteValues(l, t.text)
	if t.text.matchesNobody() {
		return []aclTest{{text: t.text}} // False for everybody.
	}
	mqtt, requiresClientCert := listener.Protocol == "mqtt", listener.TLS != nil && listener.TLS.ClientAuth == "require"
	values := words[1:]
	excludesGRPC := r.sharedWithGRPC && r.traffic == httpTraffic // Another ruleReader handles the frontend's gRPC calls.
	// A case that does not return leaves t a non-address test, and may guess its usual result.
	switch {
	case name == "src" && !r.afterUnsupportedSetSrc:
		return r.parseSources(l, values)
	case strings.HasSuffix(name, "_conn_cur"):
		return []aclTest{r.parseConnLimit(l, name, values, t)}
	case name == "always_true" || name == "always_false":
		return constantTest(name == "always_true")
	case isMQTT(expr):
		if mqtt {
			return constantTest(true)
		}
		t.usuallyTrue = true
	case name == "req.len" || name == "req_len":
		const minConnectBytes = 14
		holds, limit := compare(minConnectBytes, values)
		if everyConnectIsLonger := limit < minConnectBytes; mqtt && everyConnectIsLonger {
			return constantTest(holds)
		}
		t.usuallyTrue = holds
	case strings.HasPrefix(name, "req.ssl_hello") || strings.HasPrefix(name, "req_ssl_hello"):
		if mqtt || listener.TLS != nil {
			return constantTest(false)
		}
		t.usuallyTrue = true
	case name == "ssl_fc" && (len(values) == 0 || slices.Equal(values, []string{"1"})):
		return constantTest(listener.TLS != nil)
	case name == "ssl_fc" && slices.Equal(values, []string{"0"}):
		return constantTest(listener.TLS == nil)
	case (name == "ssl_c_used" || name == "ssl_fc_has_crt") && len(values) == 0, name == "ssl_c_verify" && slices.Equal(values, []string{"0"}):
		if requiresClientCert {
			return constantTest(true)
		}
	case name == "dst_port":
		if matches, sameForAll := matchesListenerPorts(listener, values); sameForAll {
			return constantTest(matches)
		}
	case listener.Protocol == "mqtt_ws" && webSocketTest.MatchString(expr),
		listener.Protocol == "grpc" && grpcCallTest.MatchString(expr):
		return constantTest(true)
	case listener.Protocol == "grpc" && upgradeHeaderTest.MatchString(expr), excludesGRPC && grpcContentTypeTest.MatchString(expr):
		return constantTest(false)
	case isPublicRequestTest(name, expr):
		if mqtt && !r.section.http() {
			return constantTest(false)
		}
		t.aboutRequest = true
	case isRandOrHashTest(expr): // It splits the clients, so usuallyTrue stays false.
	default:
		t.usuallyTrue = usualResult(name, values)
	}
	return []aclTest{t}
}

// These tests are true of all requests that a listener for MQTT over WebSocket or for gRPC serves.
var (
	webSocketTest = regexp.MustCompile(`^(method get|(req\.)?hdr(_beg|_sub)?\((upgrade|connection|sec-websocket-(key|version|protocol))\)` +
		`( -i| -m (str|beg|sub))* (websocket|upgrade|mqtt|-m found))$`)
	grpcCallTest = regexp.MustCompile(`^(method post|(req\.)?hdr(_beg|_sub)?\(content-type\)( -i| -m (beg|sub))* application/grpc)$`)
)

// These tests distinguish gRPC calls from other requests. HTTP/2 forbids the headers of an upgrade.
var (
	upgradeHeaderTest = regexp.MustCompile(
		`^(req\.)?hdr(_beg|_sub)?\((upgrade|connection)\)( -i| -m (str|beg|sub))* (websocket|upgrade|-m found)$`)
	grpcContentTypeTest = regexp.MustCompile(`^(req\.)?hdr(_beg|_sub)?\(content-type\)( -i| -m (beg|sub))* application/grpc$`)
)

// isServerStateTest reports whether a test is about the state of servers, and not about the client.
func isServerStateTest(text string) bool {
	return slices.ContainsFunc([]string{"nbsrv", "srv_", "connslots", "be_conn", "queue", "avg_queue"}, func(start string) bool { return strings.HasPrefix(text, start) })
}

// isRandOrHashTest reports whether a test selects a part of the clients, by chance or by a hash.
func isRandOrHashTest(text string) bool {
	return strings.HasPrefix(text, "rand") || strings.Contains(text, ",mod(")
}

// usualResult guesses the result of a numeric comparison for an ordinary client. It assumes that counters of a client's behaviour are 0,
// and that counts of servers and free slots are unlimited.
func usualResult(name string, values []string) bool {
	count := 0
	if strings.Contains(name, "srv") || strings.HasPrefix(name, "connslots") || strings.HasPrefix(name, "be_conn_free") {
		count = math.MaxInt
	}
	holds, _ := compare(count, values)
	return holds
}

// compare compares a number with a limit, which may follow an operator. An invalid comparison is false.
func compare(n int, values []string) (holds bool, limit int) {
	op, text := "eq", wordAt(values, 0)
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

// isPublicRequestTest reports whether a test reads a part of HTTP requests that is no secret. The import may assume that clients pass such
// a test, but not a password check.
func isPublicRequestTest(name, text string) bool {
	about := []string{"path", "base", "url", "method", "meth_", "req.proto_http", "req_proto_http"}
	if strings.Contains(name, "hdr") {
		_, name, _ = strings.Cut(text, "(")
		about = []string{"host", "upgrade", "connection", "sec-websocket"}
	}
	return name == "http" || slices.ContainsFunc(about, func(start string) bool { return strings.HasPrefix(name, start) })
}

// matchesListenerPorts evaluates a dst_port test for the listener's ports. The result is valid only if sameForAll is true.
func matchesListenerPorts(l *configs.Listener, values []string) (matches, sameForAll bool) {
	ports := convert.Ports(l.Bind)
	listed := slicesx.Count(ports, func(port int) bool { return slices.Contains(values, strconv.Itoa(port)) })
	onlyNumbers := !slices.ContainsFunc(values, func(v string) bool { _, ok := convert.Number(v); return !ok && v != "eq" })
	return listed > 0, onlyNumbers && (listed == 0 || listed == len(ports))
}

func (r *ruleReader) parseSources(l *line, values []string) []aclTest {
	var prefixes []netip.Prefix
	var files []addressFile
	var tests []aclTest
	addUnresolved := func(what string) { tests = append(tests, aclTest{nonAddressExpr: "src " + what}) }
	for i := 0; i < len(values); i++ {
		switch flag := values[i]; flag {
		case "-f":
			i++
			from, err := r.addressesIn(wordAt(values, i))
			prefixes = append(prefixes, from...)
			if err == nil {
				files = append(files, addressFile{l, wordAt(values, i), len(from) == 0})
			} else {
				if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
					err = fmt.Errorf("%w: run the import on a host that has this file, so that its addresses are imported", err)
				}
				if l != nil {
					r.importer.note(l, "%v", err)
				}
				addUnresolved("-f " + wordAt(values, i))
			}
		case "-m":
			if i++; wordAt(values, i) != "ip" {
				return []aclTest{nonAddressTest(append([]string{"src"}, values...))}
			}
		case "-u":
			i++
		case "-i", "-n", "-M", "--":
		default:
			if p, ok := parseNetwork(flag); ok {
				prefixes = append(prefixes, p...)
			} else {
				addUnresolved(flag)
			}
		}
	}
	return append(tests, aclTest{addresses: convert.From(prefixes...), files: files})
}

// addressesIn reads a file with one address per line.
func (r *ruleReader) addressesIn(name string) ([]netip.Prefix, error) {
	data, err := r.importer.readList(name)
	if err != nil {
		return nil, err
	}
	var all []netip.Prefix
	for text := range strings.Lines(string(convert.Text(data))) {
		if text = strings.TrimSpace(text); text == "" || text[0] == '#' {
			continue
		}
		p, ok := parseNetwork(strings.Fields(text)[0]) // In a map, a value follows.
		if !ok {
			return all, fmt.Errorf("%s: %s is not an address", name, convert.Quote(text))
		}
		all = append(all, p...)
	}
	return all, nil
}

// parseNetwork parses an address or a range, also with a mask such as 255.0.0.0. HAProxy compares IPv4 addresses with IPv6 ranges as if
// they began with ::ffff:.
func parseNetwork(text string) ([]netip.Prefix, bool) {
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

func wordAt(words []string, i int) string {
	if i < len(words) {
		return words[i]
	}
	return ""
}
