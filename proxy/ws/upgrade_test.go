package ws

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

// sampleKey and sampleAccept are those of RFC 6455 section 1.3.
const (
	sampleKey    = "dGhlIHNhbXBsZSBub25jZQ=="
	sampleAccept = "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
)

// lines makes an HTTP message without a body.
func lines(l ...string) string { return strings.Join(l, "\r\n") + "\r\n\r\n" }

var sampleRequest = []string{
	"GET /mqtt?token=a%20b HTTP/1.1",
	"Host: edge.example:8084",
	"User-Agent: Mozilla/5.0 (X11)",
	"Origin: https://app.example",
	"Connection: keep-alive, Upgrade",
	"Upgrade: WebSocket",
	"Sec-WebSocket-Version: 13",
	"Sec-WebSocket-Key: " + sampleKey,
	"Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits",
	"Sec-WebSocket-Protocol: mqtt",
	"Cookie: a=1; b=2",
}

// with returns the sample request with the line that begins like l in its place,
// or as another line; without the field if l ends in a colon.
func with(l string) string {
	out := slices.Clone(sampleRequest)
	name, value, _ := strings.Cut(l, ":")
	i := slices.IndexFunc(out, func(s string) bool { return strings.HasPrefix(s, name+":") })
	switch {
	case i < 0:
		out = append(out, l)
	case value == "":
		out = slices.Delete(out, i, i+1)
	default:
		out[i] = l
	}
	return lines(out...)
}

// withLF ends the lines of a request as println does.
func withLF(request string) string { return strings.ReplaceAll(request, "\r\n", "\n") }

// sloppyRequests returns the forms of the sample request that real programs send, although RFC 6455 or RFC 9112 forbids them.
func sloppyRequests() map[string]string {
	proper := lines(sampleRequest...)
	return map[string]string{
		"a key of 15 bytes":        with("Sec-WebSocket-Key: ZmlmdGVlbi1ieXRlcy1r"),
		"a key that is not base64": with("Sec-WebSocket-Key: !!!!"),
		"# in the query":           strings.Replace(proper, " HTTP/", "#küche?x HTTP/", 1),
		"HTTP/1.0":                 strings.Replace(proper, "HTTP/1.1", "HTTP/1.0", 1),
		"Connection: close":        with("Connection: close"),
		"no Connection":            with("Connection:"),
		"version 7":                with("Sec-WebSocket-Version: 7"),
		"version 8":                with("Sec-WebSocket-Version: 8"),
		"LF alone":                 withLF(proper),
		"LF after the first line":  strings.Replace(proper, "\r\n", "\n", 1),
	}
}

func read(t testing.TB, request string) Upgrade {
	t.Helper()
	u, rest, err := ReadRequest(strings.NewReader(request), MaxUpgrade, "")
	if err != nil || len(rest) > 0 {
		t.Fatalf("%v, and %q left", err, rest)
	}
	return u
}

func TestAnUpgradeIsReadHoweverItIsCut(t *testing.T) {
	in := lines(sampleRequest...) + "\x82\x80frames"
	for name, r := range map[string]io.Reader{
		"at once":         strings.NewReader(in),
		"byte by byte":    iotest.OneByteReader(strings.NewReader(in)),
		"data with error": iotest.DataErrReader(strings.NewReader(in)),
	} {
		t.Run(name, func(t *testing.T) {
			u, rest, err := ReadRequest(r, MaxUpgrade, "")
			if err != nil || u.Target != "/mqtt?token=a%20b" || u.Host != "edge.example:8084" || u.Protocol != "mqtt" {
				t.Fatalf("%+v, %v", u, err)
			}
			more, _ := io.ReadAll(r)
			if got := string(rest) + string(more); got != "\x82\x80frames" {
				t.Errorf("%q left", got)
			}
		})
	}
}

func TestTheAnswerProvesTheKeyAndDeclinesExtensions(t *testing.T) {
	u := read(t, lines(sampleRequest...))
	want := lines("HTTP/1.1 101 Switching Protocols", "Upgrade: websocket", "Connection: Upgrade",
		"Sec-WebSocket-Accept: "+sampleAccept, "Sec-WebSocket-Protocol: mqtt")
	if got := string(u.AppendAccept([]byte("x"))); got != "x"+want {
		t.Errorf("%q", got)
	}
}

func TestTheSubProtocolIsTheFirstOfTheClientsThatIsMQTT(t *testing.T) {
	for offer, want := range map[string]string{
		"mqtt":         "mqtt",
		"chat, mqtt":   "mqtt",
		"mqtt-v5,mqtt": "mqtt-v5",
		"mqttv3.1":     "mqttv3.1",
		"MQTT":         "MQTT",
		"a\r\nsec-websocket-protocol: mqttv3.1.1": "mqttv3.1.1",
	} {
		u := read(t, with("Sec-WebSocket-Protocol: "+offer))
		if u.Protocol != want || !strings.Contains(string(u.AppendAccept(nil)), "\r\nSec-WebSocket-Protocol: "+want+"\r\n") {
			t.Errorf("of %q: %q", offer, u.Protocol)
		}
		if !strings.Contains(string(u.AppendRequest(nil, sampleKey, netip.AddrPort{})), "\r\nSec-WebSocket-Protocol: mqtt\r\n") {
			t.Errorf("of %q: the endpoint is not offered mqtt", offer)
		}
	}
}

func TestAClientWithoutASubProtocolIsAccepted(t *testing.T) {
	for _, field := range []string{"Sec-WebSocket-Protocol:", "Sec-WebSocket-Protocol: ,"} {
		u := read(t, with(field))
		if got := string(u.AppendAccept(nil)); strings.Contains(got, "Protocol:") {
			t.Errorf("the client gets a sub-protocol that it did not offer: %q", got)
		}
		if !strings.Contains(string(u.AppendRequest(nil, sampleKey, netip.AddrPort{})), "\r\nSec-WebSocket-Protocol: mqtt\r\n") {
			t.Error("the endpoint is not offered mqtt")
		}
	}
}

func TestTheTargetMayBeAnAbsoluteURL(t *testing.T) {
	for target, want := range map[string][2]string{ // host and path for the endpoint
		"http://other:8083/mqtt?a=b":   {"other:8083", "/mqtt?a=b"},
		"WS://other/mqtt":              {"other", "/mqtt"},
		"wss://[2001:db8::1]:443/mqtt": {"[2001:db8::1]:443", "/mqtt"},
		"https://user:secret@other/":   {"other", "/"},
		"ws://other":                   {"other", "/"},
		"ws://other?a=/":               {"other", "/?a=/"},
		"ws://other#@evil/x":           {"other", "/"},
		"/mqtt#/../x":                  {"edge.example:8084", "/mqtt"},
		"/mqtt?room=küche":             {"edge.example:8084", "/mqtt?room=küche"},
		"/http://other/":               {"edge.example:8084", "/http://other/"},
	} {
		for _, host := range []string{"Host: edge.example:8084", "Host:"} {
			in := strings.Replace(with(host), "/mqtt?token=a%20b", target, 1)
			if host == "Host:" && target[0] == '/' {
				continue // the host would be unknown
			}
			if u := read(t, in); u.Host != want[0] || u.Target != want[1] {
				t.Errorf("%s: host %q, path %q", target, u.Host, u.Target)
			}
		}
	}
}

func TestTheEndpointGetsAProperRequestFromASloppyClient(t *testing.T) {
	proper := read(t, lines(sampleRequest...))
	want := string(proper.AppendRequest(nil, sampleKey, netip.AddrPort{}))
	for name, request := range sloppyRequests() {
		for _, r := range testfuzz.Readers([]byte(request)) {
			u, rest, err := ReadRequest(r, MaxUpgrade, "")
			if got := string(u.AppendRequest(nil, sampleKey, netip.AddrPort{})); err != nil || len(rest) > 0 || got != want {
				t.Errorf("%s: the endpoint gets %q (error %v, %q left), want %q", name, got, err, rest, want)
			}
		}
	}
}

func TestWhatIsNoUpgradeIsRefusedWithAStatusAndAReason(t *testing.T) {
	for _, tt := range []struct {
		name, in string
		status   int
		says     string
	}{
		{"MQTT", "\x10", 400, "MQTT without WebSocket"},
		{"TLS", "\x16", 400, "TLS"},
		{"PROXY v1", "PROXY TCP4 1.2.3.4 5.6.7.8 1 2\r\n", 400, "proxy_protocol.trust"},
		{"PROXY v2", "\r", 400, "proxy_protocol.trust"},
		{"PROXY v2 at once", "\r\n\r\n\x00\r\nQUIT\n\x21\x11", 400, "proxy_protocol.trust"},
		{"a method without end", "GETGETGETGETGETGETG", 400, "not an HTTP request"},
		{"lower case", "get / HTTP/1.1", 400, "0x67"},
		{"HTTP/2", "PRI * HTTP/2.0\r\n", 400, "HTTP/1.1"},
		{"HTTP/0.9", "GET /\r\n", 400, "HTTP/1.1"},
		{"an empty first line", "\nGET / HTTP/1.1\n", 400, "0x0a"},
		{"POST", "POST /mqtt HTTP/1.1\r\n", 405, "GET"},
		{"a URL of another kind", "GET ftp://e/mqtt HTTP/1.1\r\n", 400, "path"},
		{"a URL without a host", "GET ws:///mqtt HTTP/1.1\r\n", 400, "path"},
		{"the target of CONNECT", "GET e:443 HTTP/1.1\r\n", 400, "path"},
		{"a URL and two Hosts", strings.Replace(with("host: other"), "/mqtt?", "ws://e/mqtt?", 1), 400, "Host"},
		{"a byte that no target has", "GET /\xff HTTP/1.1\r\n", 400, "path"},
		{"no Host", with("Host:"), 400, "Host"},
		{"two Hosts", with("host: other"), 400, "Host"},
		{"a body", with("Content-Length: 5"), 400, "body"},
		{"a chunked body", with("Transfer-Encoding: chunked"), 400, "body"},
		{"a page", with("Upgrade:"), 426, "Upgrade"},
		{"h2c", with("Upgrade: h2c"), 426, "Upgrade"},
		{"no version", with("Sec-WebSocket-Version:"), 426, "13"},
		{"an old version", with("Sec-WebSocket-Version: 6"), 426, "13"},
		{"no key", with("Sec-WebSocket-Key:"), 400, "Key"},
		{"an empty key", with("Sec-WebSocket-Key: "), 400, "Key"},
		{"two keys", with("sec-websocket-key: " + sampleKey), 400, "Key"},
		{"another sub-protocol", with("Sec-WebSocket-Protocol: chat, MQTTX"), 400, "offer mqtt"},
		{"a folded line", with(" folded: x"), 400, "not a valid field"},
		{"a space before the colon", with("X-A : x"), 400, "not a valid field"},
		{"no colon", with("X-A"), 400, "not a valid field"},
		{"a CR within", with("X-A: x\rY: z"), 400, "control"},
		{"an LF within", with("X-A: x\nY: z"), 400, "CR LF"},
		{"an LF as the empty line", strings.TrimSuffix(lines(sampleRequest...), "\r\n") + "\n", 400, "CR LF"},
		{"a CR within lines that end in LF", withLF(with("X-A: x\rY: z")), 400, "control"},
		{"a folded line that ends in LF", withLF(with(" folded: x")), 400, "not a valid field"},
		{"a body in HTTP/1.0", strings.Replace(with("Content-Length: 5"), "HTTP/1.1", "HTTP/1.0", 1), 400, "body"},
		{"a control byte in the query", "GET /mqtt?\x01 HTTP/1.1\r\n", 400, "path"},
		{"a control byte after #", "GET /mqtt#\t HTTP/1.1\r\n", 400, "path"},
		{"a NUL", with("X-A: \x00"), 400, "control"},
		{"large", with("X-A: " + strings.Repeat("x", MaxUpgrade)), 431, "16384"},
		{"many fields", with(strings.Repeat("a:\r\n", 200) + "b: c"), 431, "128"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := io.MultiReader(strings.NewReader(tt.in), iotest.ErrReader(errors.New("it waits for more")))
			_, _, err := ReadRequest(r, MaxUpgrade, "")
			var refusal *RefusalError
			if !errors.As(err, &refusal) || refusal.Status != tt.status || !strings.Contains(refusal.Error(), tt.says) {
				t.Fatalf("%v, want %d saying %q", err, tt.status, tt.says)
			}
			answer := AppendRefusal(nil, refusal.Status, refusal.Error())
			got, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(answer)), nil)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(got.Body)
			if err != nil || got.StatusCode != tt.status || string(body) != refusal.Error()+"\n" || !got.Close {
				t.Errorf("%+v, %q, %v", got, body, err)
			}
			if v := got.Header.Get("Sec-WebSocket-Version"); (v == "13") != (tt.status == 426) {
				t.Errorf("version %q", v)
			}
			if v := got.Header.Get("Allow"); (v == "GET") != (tt.status == 405) {
				t.Errorf("allows %q", v)
			}
		})
	}
}

func TestReadRequestSaysWhenTheStreamEnds(t *testing.T) {
	if _, _, err := ReadRequest(strings.NewReader(""), MaxUpgrade, ""); err != io.EOF {
		t.Errorf("empty: %v", err)
	}
	if _, _, err := ReadRequest(strings.NewReader("GET / HT"), MaxUpgrade, ""); err != io.ErrUnexpectedEOF {
		t.Errorf("cut: %v", err)
	}
}

func TestAnUpgradeMayFillTheLimitAndNoMore(t *testing.T) {
	for _, in := range []string{lines(sampleRequest...), with("X-A: " + strings.Repeat("x", 1100))} {
		if _, _, err := ReadRequest(iotest.OneByteReader(strings.NewReader(in)), len(in), ""); err != nil {
			t.Errorf("at the limit: %v", err)
		}
		var refusal *RefusalError
		if _, _, err := ReadRequest(strings.NewReader(in), len(in)-1, ""); !errors.As(err, &refusal) || refusal.Status != 431 {
			t.Errorf("beyond: %v", err)
		}
	}
}

func TestTheEndpointIsAskedAsTheClientAsked(t *testing.T) {
	u := read(t, with("Content-Length: 0"))
	want := lines("GET /mqtt?token=a%20b HTTP/1.1", "Host: edge.example:8084", "Upgrade: websocket", "Connection: Upgrade",
		"Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: another", "Sec-WebSocket-Protocol: mqtt",
		"X-Forwarded-For: 192.0.2.7", "X-Forwarded-Port: 50123",
		"User-Agent: Mozilla/5.0 (X11)", "Origin: https://app.example", "Cookie: a=1; b=2")
	if got := string(u.AppendRequest(nil, "another", netip.MustParseAddrPort("[::ffff:192.0.2.7]:50123"))); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestAClientCannotSayWhereItIsNorWhatIsForOneHop(t *testing.T) {
	u := read(t, with(strings.Join([]string{"x-forwarded-for: 1.2.3.4", "X-Forwarded-Port: 1", "X-Real-IP: 1.2.3.4",
		"Forwarded: for=1.2.3.4", "Keep-Alive: 5", "Proxy-Authorization: x", "TE: trailers", "Expect: 100-continue",
		"Connection: X-Hop", "X-Hop: 1"}, "\r\n")))
	got := string(u.AppendRequest(nil, sampleKey, netip.AddrPort{}))
	r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(got)))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for name := range r.Header {
		names = append(names, name)
	}
	slices.Sort(names)
	want := "Connection Cookie Origin Sec-Websocket-Key Sec-Websocket-Protocol Sec-Websocket-Version Upgrade User-Agent"
	if strings.Join(names, " ") != want {
		t.Errorf("%v, want %v", names, want)
	}
}

func TestEveryKeyIsAnother(t *testing.T) {
	a, b := NewKey(), NewKey()
	if a == b || len(a) != 24 {
		t.Errorf("%q, %q", a, b)
	}
}

func FuzzReadRequest(f *testing.F) {
	f.Add([]byte(lines(sampleRequest...)))
	f.Add([]byte(with("Sec-WebSocket-Protocol: chat, mqttv3.1") + "rest"))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Add([]byte("OPTIONS /health HTTP/1.0\r\n\r\n"))
	f.Add([]byte(strings.Replace(with("Host:"), "/mqtt?", "ws://a@b:1?", 1)))
	f.Add([]byte("PROXY TCP4 1.2.3.4 5.6.7.8 1 2\r\n"))
	f.Add([]byte(strings.Replace(with("X-Forwarded-For: 203.0.113.9"), "a%20b", "küche", 1)))
	f.Add([]byte(with("User-Agent: a\nX-Forwarded-For: 203.0.113.9")))
	for _, request := range sloppyRequests() {
		f.Add([]byte(request + "\n"))
	}
	testfuzz.Fuzz(f, func(t *testing.T, b []byte) {
		const limit = 2048
		r := bytes.NewReader(b)
		u, rest, err := ReadRequest(r, limit, "/health")
		for _, pieces := range testfuzz.Readers(b) {
			cut, _, cutErr := ReadRequest(pieces, limit, "/health")
			if (err == nil) != (cutErr == nil) || u.Target != cut.Target || u.key != cut.key || len(u.fields) != len(cut.fields) {
				t.Fatalf("whole: %+v, %v; in pieces: %+v, %v", u, err, cut, cutErr)
			}
		}
		if err != nil {
			return
		}
		if !bytes.HasSuffix(b[:len(b)-r.Len()], rest) {
			t.Fatalf("%q is not the end of what came", rest)
		}
		checkLineEnds(t, string(b[:len(b)-r.Len()-len(rest)]))
		request := u.AppendRequest(nil, NewKey(), netip.MustParseAddrPort("192.0.2.7:1"))
		checkLineEnds(t, string(request))
		again, rest, err := ReadRequest(bytes.NewReader(append(request, 'r')), 2*limit, "")
		if err != nil || string(rest) != "r" || again.Target != u.Target || again.Host != u.Host || again.Protocol != "mqtt" {
			t.Fatalf("the request for the endpoint reads %+v, %q, %v", again, rest, err)
		}
		if got := again.Forwarded.XForwardedFor; !slices.Equal(got, []string{"192.0.2.7"}) {
			t.Fatalf("the endpoint gets X-Forwarded-For %q, want only the client's address", got)
		}
		if !slices.Equal(again.fields, u.fields) {
			t.Fatalf("fields %v, were %v", again.fields, u.fields)
		}
		_, err = http.ReadRequest(bufio.NewReader(bytes.NewReader(request)))
		if err != nil && !strings.Contains(err.Error(), "parse ") {
			t.Fatalf("net/http: %v", err) // it looks into the path, which is the endpoint's to judge
		}
		accepted := u.AppendAccept(nil)
		if _, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(accepted)), nil); err != nil {
			t.Fatalf("%q: %v", accepted, err)
		}
	})
}

// checkLineEnds fails if a proxy could see other lines in an accepted head than mqedge does.
func checkLineEnds(t *testing.T, head string) {
	first, _, _ := strings.Cut(head, "\n")
	others := strings.ReplaceAll(head, "\r\n", "")
	hasBareCR := strings.Contains(others, "\r")
	hidesLine := strings.HasSuffix(first, "\r") && strings.Contains(others, "\n")
	if hasBareCR || hidesLine {
		t.Fatalf("%q has an ambiguous line end", head)
	}
}
