package docs_test

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

// notOurKeys look like configuration keys of mqedge in a message.
var notOurKeys = []string{
	// Settings of EMQX.
	"exhook.servers", "listeners.tcp.default.proxy_protocol", "mqtt.ignore_loop_deliver", "mqtt.max_packet_size",
	"mqtt.session_expiry_interval", "mqtt.strict_mode", "websocket.compress", "allow_anonymous", "bytes_rate",
	// Directives of nginx.
	"geoip_country", "ssl_client_certificate",
	// A type, a reason and a metric.
	"tls.Conn", "tls_failed", "mqedge_connack_seconds",
}

var (
	// aWord also matches a whole path, variable or flag, so that no part of it is taken for a key.
	aWord       = regexp.MustCompile(`[\w$/%.*\[\]-]*\w`)
	anIndex     = regexp.MustCompile(`\[[^\]]*\]`)
	aFileOrHost = regexp.MustCompile(`\.(com|json|keys|pem|tar|yaml)$|\.io/`)
	// aSingleKey is a name with an underscore that a text gives a value, or tells the operator to change.
	aSingleKey = regexp.MustCompile(`(?:^|[\s{(])([a-z]+_\w+): |\b(?i:set|add|raise|lower|increase|remove|enable) ([a-z]+_\w+)`)
	aString    = regexp.MustCompile("\"[^\"\n]*\"|'[^'\n]*'|`[^`\n]*`")
	aVariable  = regexp.MustCompile(`\$\{[^}]*\}|\{\{.*?\}\}`)
)

// keyIndex has all keys by the last step of their paths, because a message may begin a path at any section.
type keyIndex map[string][]configs.Key

func newKeyIndex() keyIndex {
	index := keyIndex{}
	for _, k := range configs.Keys().All() {
		index[k.Name()] = append(index[k.Name()], k)
	}
	return index
}

// unknown returns the keys that a text names although they do not exist.
func (index keyIndex) unknown(text string) (names []string) {
	for _, word := range aWord.FindAllString(text, -1) {
		if index.isWrongPath(word) {
			names = append(names, word)
		}
	}
	for _, m := range aSingleKey.FindAllStringSubmatch(text, -1) {
		if name := m[1] + m[2]; index[name] == nil {
			names = append(names, name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(notOurKeys, name) })
}

// isWrongPath reports whether a word begins with the name of a section, and leads to no key.
func (index keyIndex) isWrongPath(word string) bool {
	path := strings.TrimPrefix(strings.TrimPrefix(word, "%s"), ".") // The program adds the beginning.
	steps := strings.Split(anIndex.ReplaceAllString(path, ""), ".")
	candidates := index[steps[0]]
	isSection := slices.ContainsFunc(candidates, func(k configs.Key) bool { return k.Keys != nil })
	isComputed := strings.Contains(steps[len(steps)-1], "%")
	if !isSection || isComputed || aFileOrHost.MatchString(path) {
		return false
	}
	return !slices.ContainsFunc(candidates, func(k configs.Key) bool {
		_, err := configs.Key{Keys: []configs.Key{k}}.Find(path)
		return err == nil
	})
}

// messagesOf returns the texts in a file of the repository that operators may read.
func messagesOf(t *testing.T, path string) []string {
	t.Helper()
	switch ext := filepath.Ext(path); {
	case strings.HasSuffix(path, "_test.go"), strings.HasSuffix(path, ".pb.go"):
		return nil
	case ext == ".go":
		return literals(parse(t, path))
	case ext == ".js":
		return aString.FindAllString(aVariable.ReplaceAllString(read(t, path), "%s"), -1)
	case ext == ".tmpl", ext == ".html", path == "../configs/mqedge.yaml":
		return []string{aVariable.ReplaceAllString(read(t, path), "%s")}
	}
	return nil
}

func TestEveryKeyInAMessageExists(t *testing.T) {
	index, texts := newKeyIndex(), 0
	must.Succeed(t, filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains([]string{"../.git", "../dist", "../bench/out"}, path) {
			return fs.SkipDir
		}
		for _, text := range messagesOf(t, path) {
			texts++
			for _, name := range index.unknown(text) {
				t.Errorf("%s: there is no key %s: correct it, or add it to notOurKeys if it means something else", path, name)
			}
		}
		return nil
	}))
	if texts < 5000 {
		t.Errorf("found only %d texts", texts)
	}
}

func TestWrongKeysAreFoundInAText(t *testing.T) {
	index := newKeyIndex()
	for text, want := range map[string]string{
		"admin.token with admin.protect_reads: true":              "admin.token",
		"see `health.active.kind`, and health.active.type.":       "health.active.kind",
		"upstreams.%s.retrys or upstreams.%s.tries":               "upstreams.%s.retrys",
		"%s.tls.certificates[0].cert, certificates[%d].cert_file": "%s.tls.certificates[0].cert",
		"raise max_clients, or raise max_connections":             "max_clients",
		"with proxy_header: v2 or send_proxy: v2":                 "proxy_header",
		"/etc/mqedge/admin.token, mqtt.example.com, exhook.json":  "",
	} {
		if got := strings.Join(index.unknown(text), " "); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
