// Package golden has the test helpers that the nginx importer and the HAProxy importer share. Only tests use it.
//
// A golden test imports a file from testdata, such as tcpstream.conf, and compares the result with two saved files: tcpstream.yaml has the
// expected configuration, and tcpstream.txt the expected notes. [Folder] prepares a directory with those files and with the certificates
// that they name, and [Compare] makes the comparison. [Sound] checks the properties that the result of every import must have.
package golden

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

const verbose = true // For [convert.Result.Messages].

// Folder returns a directory with a copy of testdata. Its subdirectory certs has ca.pem, crl.pem, cert.pem with key.pem for RSA, and
// ecdsa.pem with ecdsa.key. The length of its path is constant, because line breaks in results depend on it.
func Folder(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	dir = filepath.Join(dir, strings.Repeat("d", max(1, 90-len(dir))))
	must.Succeed(t, os.CopyFS(dir, os.DirFS("testdata")))
	authority, err := ca.New()
	must.Succeed(t, err)
	crl, err := authority.CRL()
	must.Succeed(t, err)
	files := map[string][]byte{"ca.pem": authority.PEM(), "crl.pem": crl}
	for name, leaf := range map[string]ca.Leaf{
		"cert.pem key.pem":    {CommonName: "edge.example", DNSNames: []string{"edge.example"}, RSA: true, Client: true}, // Upstreams name it too.
		"ecdsa.pem ecdsa.key": {CommonName: "edge.example", DNSNames: []string{"edge.example"}},
	} {
		cert, key, _ := strings.Cut(name, " ")
		files[cert], files[key], err = authority.Issue(leaf)
		must.Succeed(t, err)
	}
	must.Succeed(t, os.Mkdir(filepath.Join(dir, "certs"), 0o755))
	for name, data := range files {
		must.Succeed(t, os.WriteFile(filepath.Join(dir, "certs", name), data, 0o600))
	}
	return dir
}

// Compare compares a result with the files want.yaml and want.txt, in which DIR stands for dir, or writes them if update is true. It also
// asserts that parsing result.YAML gives result.Config. If certDir is not "", it is replaced by dir/certs before parsing.
func Compare(t *testing.T, dir, want string, result *convert.Result, certDir string, update bool) {
	t.Helper()
	var lines strings.Builder
	for _, line := range result.Messages(verbose) {
		lines.WriteString(line + "\n")
	}
	for _, p := range result.Problems {
		lines.WriteString("mqedge check: " + p.String() + "\n")
	}
	lines.WriteString(convert.PortTable(result.Ports))
	printed := map[string]bool{}
	for line := range strings.Lines(lines.String()) {
		if printed[line] {
			t.Errorf("this line is printed twice: %s", line)
		}
		printed[line] = true
	}
	for end, got := range map[string]string{".yaml": string(result.YAML), ".txt": lines.String()} {
		got = strings.ReplaceAll(got, dir, "DIR")
		if update {
			must.Succeed(t, os.WriteFile(want+end, []byte(got), 0o644))
		}
		expected, err := os.ReadFile(want + end)
		must.Succeed(t, err)
		if got != string(expected) {
			t.Errorf("%s: got\n%s\nwant\n%s", filepath.Base(want+end), got, expected)
		}
	}
	if result.YAML == nil {
		return
	}
	yaml := string(result.YAML)
	if certDir != "" {
		yaml = strings.ReplaceAll(yaml, certDir, filepath.Join(dir, "certs"))
	}
	cfg, problems := configs.Parse(filepath.Join(dir, "mqedge.yaml"), []byte(yaml))
	must.Succeed(t, problems.Err())
	// The commented-out recommendations must be valid too.
	uncomment := strings.NewReplacer("  #health:", "  health:", "  #active:", "  active:", "  #delivery:", "  delivery:",
		"  #move:", "  move:")
	_, problems = configs.Parse(filepath.Join(dir, "mqedge.yaml"), []byte(uncomment.Replace(yaml)))
	must.Succeed(t, problems.Err())
	certPathsUnchanged := yaml == string(result.YAML)
	if certPathsUnchanged && !reflect.DeepEqual(*cfg, result.Config) {
		t.Errorf("what is printed is\n%s\nand not\n%s", cfg.YAML(), result.Config.YAML())
	}
}

// Sound asserts what must hold for any result: each error and note is one line that names its origin, and mqedge only refuses the result
// because of missing files.
func Sound(t *testing.T, file string, result *convert.Result, err error) {
	t.Helper()
	if err != nil {
		if !strings.HasPrefix(err.Error(), file) || strings.ContainsAny(err.Error(), "\r\n") {
			t.Errorf("an error without a place, or of several lines: %v", err)
		}
		return
	}
	for _, note := range result.Notes {
		if note.Line < 1 || note.Text == "" || strings.ContainsAny(note.String(), "\r\n\x1b") {
			t.Errorf("a bad note: %q", note)
		}
	}
	for _, p := range result.Problems {
		if !p.Warning && !strings.Contains(p.Path, "_file") {
			t.Errorf("mqedge would refuse it: %s\n%s", p, result.YAML)
		}
	}
	for name, l := range result.Config.Listeners { // The loop above would take this error for a missing file.
		if l.TLS != nil && l.TLS.ClientCAFile != "" && l.TLS.ClientAuth == "none" {
			t.Errorf("listener %s has client_ca_file without client_auth:\n%s", name, result.YAML)
		}
	}
}

// wordEnd matches the last character of a name or a value, in the syntax of both programs.
var wordEnd = regexp.MustCompile(`\w\b`)

// SweepInvalidUTF8 imports a text once for each of its words, with the Latin-1 byte for ë appended to that word. No result may contain
// the byte, or another character in its place.
func SweepInvalidUTF8(t *testing.T, text string, importText func(string) (*convert.Result, error)) {
	t.Helper()
	for _, match := range wordEnd.FindAllStringIndex(text, -1) {
		before, after := text[:match[1]], text[match[1]:]
		result, err := importText(before + "\xeb" + after)
		if err != nil { // The value is refused, or the byte has damaged a keyword, so that nothing is left to import.
			line := fmt.Sprintf(":%d: ", strings.Count(before, "\n")+1)
			if strings.Contains(err.Error(), "not valid UTF-8") && !strings.Contains(err.Error(), line) {
				t.Errorf("error = %v, want the line %s", err, line)
			}
			continue
		}
		Sound(t, "", result, nil)
		if yaml := string(result.YAML); strings.Contains(yaml, "!!binary") || convert.Misencoded(yaml) {
			t.Errorf("with the byte after %q, the result is\n%s", before[strings.LastIndexByte(before, '\n')+1:], yaml)
		}
	}
}

// Protocols asserts the effect of --protocol. importWith must import three TCP proxies: port 8083 to a broker's WebSocket port, 7777 to an
// unknown service, and 8883 as TLS passthrough, which always stays tcp.
func Protocols(t *testing.T, importWith func(protocol string) (*convert.Result, error)) {
	t.Helper()
	for protocol, want := range map[string]string{"mqtt": "mqtt mqtt tcp", "tcp": "tcp tcp tcp", "": "mqtt_ws tcp tcp"} {
		result, err := importWith(protocol)
		must.Succeed(t, err)
		byPort := map[string]string{}
		for _, l := range result.Config.Listeners {
			byPort[l.Bind[0]] = l.Protocol
		}
		if got := byPort["0.0.0.0:8083"] + " " + byPort["0.0.0.0:7777"] + " " + byPort["0.0.0.0:8883"]; got != want {
			t.Errorf("with %q they are %s, want %s", protocol, got, want)
		}
	}
}

// Ports asserts how the ports of a result are served, such as "1883 as before; 8883 differently without maxsslrate". A note that is
// printed by default must contain the remedy.
func Ports(t *testing.T, result *convert.Result, want, remedy string) {
	t.Helper()
	var rows []string
	for _, port := range result.Ports {
		row := []string{fmt.Sprint(port.Number, " ", port.Served)}
		for _, note := range port.Notes {
			_, topic, _ := strings.Cut(note, ": ")
			row = append(row, topic)
		}
		rows = append(rows, strings.Join(row, " "))
	}
	if got := strings.Join(rows, "; "); got != want {
		t.Errorf("the table says %q, want %q", got, want)
	}
	if notes := strings.Join(result.Messages(!verbose), "\n"); !strings.Contains(notes, remedy) {
		t.Errorf("no note names %s:\n%s", remedy, notes)
	}
}

// Compression asserts that the import of a text says once that its only listener, which has the wanted protocol, loses WebSocket
// compression. If protocol is "", the import must write a listener, and say nothing about compression.
func Compression(t *testing.T, text string, result *convert.Result, protocol string) {
	t.Helper()
	said := strings.Join(result.Messages(!verbose), "\n")
	if len(result.Config.Listeners) != 1 {
		t.Fatalf("got %d listeners for\n%s\n%s", len(result.Config.Listeners), text, said)
	}
	for name, l := range result.Config.Listeners {
		isRight := !strings.Contains(said, "turns off compression")
		if protocol != "" {
			isRight = l.Protocol == protocol && strings.Count(said, "turns off compression for MQTT clients of the listener "+name+",") == 1
		}
		if !isRight {
			t.Errorf("the listener has protocol %s, want a loss of compression with %q, for\n%s\ngot %s", l.Protocol, protocol, text, said)
		}
	}
}
