package haproxy

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/golden"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

var update = flag.Bool("update", false, "write what Import makes now as what is expected")

// folder adds HAProxy's ways to keep a certificate and its key to the usual files.
func folder(t testing.TB) string {
	dir := golden.Folder(t)
	certs := filepath.Join(dir, "certs")
	pem := func(name string) []byte {
		data, err := os.ReadFile(filepath.Join(certs, name))
		must.Succeed(t, err)
		return data
	}
	both := slices.Concat(pem("cert.pem"), pem("key.pem"))
	must.Succeed(t, os.Mkdir(filepath.Join(certs, "folder"), 0o755))
	for name, data := range map[string][]byte{
		"both.pem": both, "ecdsa.pem.key": pem("ecdsa.key"), "certs.list": []byte("# a list\nboth.pem\necdsa.pem [alpn h2] *.example\n"),
		"folder/a.pem": both, "folder/b.pem": pem("ecdsa.pem"), "folder/b.pem.key": pem("ecdsa.key"), "folder/.hidden": nil, "folder/c.ocsp": nil,
	} {
		must.Succeed(t, os.WriteFile(filepath.Join(certs, name), data, 0o600))
	}
	return dir
}

func TestEachConfigurationBecomesWhatIsWrittenBesideIt(t *testing.T) {
	testdata, err := filepath.Abs("testdata")
	must.Succeed(t, err)
	dir := folder(t)
	t.Chdir(dir)
	files, err := filepath.Glob("*.cfg")
	must.Succeed(t, err)
	if len(files) < 8 {
		t.Fatalf("there are %d files", len(files))
	}
	for _, file := range files {
		t.Run(file, func(t *testing.T) {
			result, err := Import([]string{file}, acceptingAll())
			must.Succeed(t, err)
			golden.Compare(t, dir, filepath.Join(testdata, strings.TrimSuffix(file, ".cfg")), result, "", *update)
		})
	}
}

// acceptingAll shows what an import does with the listeners that are looser.
func acceptingAll() convert.Options { return convert.Options{Accept: []string{convert.AcceptAll}} }

func importText(t testing.TB, text string, o convert.Options) (*convert.Result, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
	return Import([]string{file}, o)
}

func TestTheProtocolCanBeSetForAll(t *testing.T) {
	const text = "listen a\n bind :8083\n server a emqx_ws:8083\nlisten b\n bind :7777\n server b b:7777\nlisten c\n bind :8883\n server c c:8883\n"
	golden.Protocols(t, func(protocol string) (*convert.Result, error) {
		return importText(t, text, convert.Options{Protocol: protocol})
	})
}

func TestOnlyTestsOfClientsAreEvidenceOfWebSocket(t *testing.T) {
	t.Chdir(folder(t))
	must.Succeed(t, os.Rename("certs", "mqtt.websocket"))
	must.Succeed(t, os.WriteFile("mqtt.websocket/allowed-websocket", []byte("10.0.0.0/8\n"), 0o600))
	for _, c := range []struct{ frontend, backend, want string }{
		{"bind :8884 ssl crt ./mqtt.websocket/both.pem", "", "mqtt"},
		{"bind unix@/run/mqtt.sock", "", "mqtt"},
		{"acl known src -f ./mqtt.websocket/allowed-websocket", "", "mqtt"},
		{"acl known src,map_ip(./mqtt.websocket/allowed-websocket) -m found", "", "mqtt"},
		{"tcp-request connection reject unless { src -f ./mqtt.websocket/allowed-websocket }", "", "mqtt"},
		{"description for tcp/mqtt and not for WebSocket # see /mqtt", "", "mqtt"},
		{"log /var/run/mqtt/log local0", "", "mqtt"},
		{"", "server b 10.0.0.2:7000 ssl ca-file ./mqtt.websocket/cert.pem", "mqtt"},
		{"", "option httpchk GET /mqtt/status", "mqtt"},
		{"acl upgrade hdr(Upgrade) -i WebSocket", "", "tcp"},
		{"acl broker path_reg ^/mqtt$", "", "tcp"},
		{"use_backend emqx if { src 10.0.0.0/8 } { path_beg /mqtt }", "", "tcp"},
		{"acl admin path_beg /mqtt-admin", "", "mqtt"},
		{"acl agent hdr(User-Agent) -i my-websocket", "", "mqtt"},
		{"description no req.ssl_sni here", "", "mqtt"},
		{"acl known src -f ./mqtt.websocket/allowed-websocket # req.ssl_sni", "", "mqtt"},
		{"acl named req.ssl_sni -i a.example", "", "tcp"},
	} {
		text := "frontend a\n bind :1883\n default_backend emqx\n " + c.frontend + "\nbackend emqx\n server a 10.0.0.1:7000\n " + c.backend
		must.Succeed(t, os.WriteFile("haproxy.cfg", []byte(text), 0o600))
		for _, l := range must.Value(Import([]string{"haproxy.cfg"}, acceptingAll()))(t).Config.Listeners {
			if l.Protocol != c.want {
				t.Errorf("%s%s: the protocol is %s, want %s", c.frontend, c.backend, l.Protocol, c.want)
			}
		}
	}
}

func TestAnInvalidConfigurationIsReportedWithItsPlace(t *testing.T) {
	for text, want := range map[string]string{
		"stream {\n}\n":                       "haproxy.cfg:1: this is not an HAProxy configuration: stream is not in a section such as frontend or backend",
		"frontend a\n bind \":1\n":            `haproxy.cfg:2: this is not an HAProxy configuration: the quote " is not closed`,
		"frontend a\n bind \"${A:1\"\n":       "haproxy.cfg:2: this is not an HAProxy configuration: ${ is not closed",
		"":                                    "there is nothing to import: it is empty",
		"# only this\n":                       "there is nothing to import: it is empty",
		"global\n daemon\n":                   "there is nothing to import: the file has no frontend or listen section that mqedge can replace",
		"frontend a\n bind :1\n":              "no frontend or listen section could be imported",
		"listen a\n bind :1\n mode http\n":    "the file has no frontend or listen section",
		"\x7fELF\x00\x01\x02":                 "this is not an HAProxy configuration",
		"listeners:\n  mqtts: {bind: \":1\"}": "this is not an HAProxy configuration",
	} {
		result, err := importText(t, text, convert.Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
		if result != nil && !errors.Is(err, convert.ErrNothing) {
			t.Errorf("%q: a result with %v", text, err)
		}
	}
	if _, err := Import([]string{t.TempDir()}, convert.Options{}); err == nil ||
		!strings.Contains(err.Error(), "whose names end in .cfg, and there are none") {
		t.Errorf("a folder: %v", err)
	}
}

func TestTimesAreReadAsHAProxyWritesThem(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"10000": 10 * time.Second, "240s": 4 * time.Minute, "5m": 5 * time.Minute, "1d": 24 * time.Hour, "500us": 500 * time.Microsecond, "20ms": 20 * time.Millisecond, "0": 0,
	} {
		if got, ok := parseTime(text); !ok || got != want {
			t.Errorf("%q is %v, %v, want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "s", "-1s", "1x", "1.5s", "1h30m", "never", "99999999999999999999", "999999999999d", " 1s"} {
		if got, ok := parseTime(text); ok {
			t.Errorf("%q is %v", text, got)
		}
	}
}

func TestWordsAreTakenApartAsHAProxyDoes(t *testing.T) {
	t.Setenv("WORD", "from outside")
	for text, want := range map[string][]string{
		`a  b	c`:                         {"a", "b", "c"},
		`a "b c" 'd e'f`:                 {"a", "b c", "d ef"},
		`a\ b \\ \# \x41 \q # c`:         {"a b", `\`, "#", "A", `\q`},
		`a#b`:                            {"a"},
		`"$WORD" $WORD '$WORD' "\$WORD"`: {"from outside", "$WORD", "$WORD", "$WORD"},
		`"${WORD}x${NONE-y}${NONE}"`:     {"from outsidexy"},
		`'a\' ""`:                        {`a\`, ""},
		`"x ${WORD[*]} y"`:               {"x from", "outside y"},
	} {
		r := reader{env: map[string]string{}}
		got, _, _, err := r.split(text)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q %v, want %q", text, got, err, want)
		}
	}
}

func TestAddressesMayHaveVariablesWithoutQuotes(t *testing.T) {
	t.Setenv("MQTT_PORT", "2883")
	t.Setenv("MQTT_HOST", "10.0.0.7")
	result, err := importText(t, "\ufefflisten a\n bind 127.0.0.1:${MQTT_PORT}\n server a $MQTT_HOST:1883\n server b ${MISSING}:1883\n", convert.Options{})
	must.Succeed(t, err)
	yaml := string(result.YAML)
	if !strings.Contains(yaml, "bind: 127.0.0.1:2883") || !strings.Contains(yaml, "address: 10.0.0.7:1883") {
		t.Error(yaml)
	}
	if !slices.ContainsFunc(result.Notes, func(n convert.Note) bool { return strings.Contains(n.Text, "the variable MISSING is not set") }) {
		t.Error(result.Notes)
	}
}

func TestATransparentBindOfASpecificAddressSetsFreebind(t *testing.T) {
	for lines, want := range map[string]bool{
		"bind 192.0.2.10:1883 transparent":                                                  true,
		"bind 127.0.0.1:1883\n bind [2001:db8::10]:1883 transparent":                        true,
		"bind 192.0.2.10:80 transparent\n mode http\n redirect scheme https if !{ ssl_fc }": true,
		"bind 192.0.2.10:1883":   false,
		"bind :1883 transparent": false,
	} {
		result, err := importText(t, "listen a\n "+lines+"\n server a 10.0.0.1:1883\n", convert.Options{})
		must.Succeed(t, err)
		if got := strings.Contains(string(result.YAML), "freebind: true"); got != want {
			t.Errorf("%s: %s", lines, result.YAML)
		}
	}
}

func TestServersWithoutAPortGetTheOneOfTheListener(t *testing.T) {
	result, err := importText(t, "listen a\n bind 127.0.0.1:1883,127.0.0.1:1884\n bind 127.0.0.2:1883\n server a 10.0.0.1\n", convert.Options{})
	must.Succeed(t, err)
	for port, binds := range map[string]int{"1883": 2, "1884": 1} {
		found := false
		for _, l := range result.Config.Listeners {
			if strings.HasSuffix(l.Bind[0], ":"+port) {
				found = len(l.Bind) == binds && result.Config.Upstreams[l.Upstream].Endpoints[0].Address == "10.0.0.1:"+port
			}
		}
		if !found {
			t.Errorf("port %s: %s", port, result.YAML)
		}
	}
}

// FuzzImport looks for files that end the program, and for results that mqedge would refuse.
func FuzzImport(f *testing.F) {
	dir := folder(f)
	files, err := filepath.Glob("testdata/*.cfg")
	must.Succeed(f, err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		must.Succeed(f, err)
		f.Add(string(data), "")
	}
	f.Add("listen a\nbind :1\nserver a ::1:1 port 70000 check\n", "mqtt")
	f.Add("listen a\nbind :1\nserver \xeb 10.0.0.1:1\n", "")
	testfuzz.Fuzz(f, func(t *testing.T, text, protocol string) {
		if protocol != "mqtt" && protocol != "tcp" {
			protocol = ""
		}
		file := filepath.Join(dir, "fuzz.cfg")
		must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
		result, err := Import([]string{file}, convert.Options{Protocol: protocol})
		golden.Sound(t, file, result, err)
	})
}
