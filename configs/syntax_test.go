package configs

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// tenantsFile returns a valid file with 22 lines for each tenant. It has the forms that span several lines, because a search that cuts the
// file between lines can take them for the mistake.
func tenantsFile(tenants int) string {
	var listeners, upstreams strings.Builder
	for i := range tenants {
		fmt.Fprintf(&listeners, `  tenant%d:
    # A comment, followed by an empty line.

    bind: 127.0.0.1:%d
    allow: [
      10.0.0.0/8,
      192.168.0.0/16,
    ]
    routes:
      - client_id: "gw-\
          *"
        upstream: tenant%[1]d
      - {username: guest, refuse: true}
    upstream: tenant%[1]d
`, i, 10000+i)
		fmt.Fprintf(&upstreams, `  tenant%d:
    health:
      active:
        type: mqtt
        interval: 5s
    endpoints:
      - {address: 127.0.0.1:1883}
      - {address: 127.0.0.2:1883}
`, i)
	}
	return "listeners:\n" + listeners.String() + "upstreams:\n" + upstreams.String()
}

// misindentations returns a line with each wrong indentation that is possible for it.
func misindentations(line string) []string {
	wrong := []string{" " + line, "\t" + strings.TrimLeft(line, " ")}
	if line[0] == ' ' {
		wrong = append(wrong, line[1:])
	}
	return wrong
}

// checkMisindentedLines indents every nth line of a file wrongly, one at a time. If that is a syntax error, the error must name the line.
func checkMisindentedLines(t *testing.T, text string, nth int) {
	t.Helper()
	lines, refused := slices.Collect(strings.Lines(text)), 0
	for i := 0; i < len(lines); i += nth {
		if !hasContent(lines[i]) {
			continue
		}
		for _, wrong := range misindentations(lines[i]) {
			search := &syntaxSearch{lines: slices.Clone(lines)}
			search.lines[i] = wrong
			if _, err := search.parse(search.lines); err == nil {
				continue // YAML allows any indentation within brackets, and for the only key of a section.
			}
			refused++
			if at, message := search.explain(); at.line != i+1 {
				t.Errorf("line %d is %q, but the error names line %d: %s", i+1, wrong, at.line, message)
			}
		}
	}
	if refused == 0 {
		t.Error("no wrong indentation was a syntax error")
	}
}

func TestAWrongIndentationIsReportedAtItsLine(t *testing.T) {
	for name, text := range map[string]string{
		"two spaces":            tenantsFile(2),
		"CRLF":                  strings.ReplaceAll(tenantsFile(1), "\n", "\r\n"),
		"document marker":       "# Comment.\n---\n" + tenantsFile(1),
		"no final line break":   strings.TrimSpace(tenantsFile(1)),
		"four spaces":           "a:\n    b:\n        c: 1\n        d: 2\n    e:\n        f: 1\n        g: 2\nh:\n    i: 1\n    j: 2\n",
		"lists without a step":  "a:\n  b:\n  - c: 1\n    d: 2\n  - c: 3\n  e:\n  - f: 1\n    g: 2\n",
		"anchors and key items": "a: &x\n  b: 1\n  c: 2\nd:\n  - e:\n      <<: *x\n      f: 1\n    g: 2\n",
	} {
		t.Run(name, func(t *testing.T) { checkMisindentedLines(t, text, 1) })
	}
}

func TestLongAWrongIndentationIsReportedAtItsLineInLongFiles(t *testing.T) {
	checkMisindentedLines(t, string(must.Value(os.ReadFile("mqedge.yaml"))(t)), 1)
	checkMisindentedLines(t, tenantsFile(100), 17)
}

func TestAWrongFirstLineOfASectionGetsItsIndentationAsTheRemedy(t *testing.T) {
	text := "\uFEFF" + strings.Replace(tenantsFile(2), "  tenant0:", "   tenant0:", 1)
	_, problems := Parse("mqedge.yaml", []byte(text))
	want := "mqedge.yaml:2:4: not valid YAML: the indentation of this line does not fit line 16: " +
		"change the number of spaces before it from 3 to 2"
	if len(problems) != 1 || problems[0].String() != want {
		t.Errorf("problems = %v, want %s", problems, want)
	}
}

func TestAKeyThatIsAWholeLevelTooFarLeftIsReportedAtItsLine(t *testing.T) {
	text := strings.Replace(tenantsFile(2), "    routes:", "  routes:", 1)
	if at, message := newSyntaxSearch([]byte(text)).explain(); at.line != 10 || !strings.HasSuffix(message, "from 2 to 4") {
		t.Errorf("line %d: %s, want line 10 and four spaces as the remedy", at.line, message)
	}
}

func TestASectionWithItsOwnStyleOfIndentationIsNotBlamed(t *testing.T) {
	text := tenantsFile(1) + "drain:\n    delay: 1s\n  over: 5s\n    deadline: 9s\n"
	if at, message := newSyntaxSearch([]byte(text)).explain(); at.line != 27 {
		t.Errorf("the error names line %d, want 27: %s", at.line, message)
	}
}

func TestTheSearchForASyntaxErrorParsesTheFileOnlyAFewTimes(t *testing.T) {
	const lines, maxPasses = 300, 6
	keys, items := strings.Repeat("  key: value\n", lines), strings.Repeat("  item,\n", lines)
	for name, c := range map[string]struct {
		text string
		line int
	}{
		"at the start":              {"a:\n  b: 1\n c: 2\n" + keys, 3},
		"in the middle":             {"a:\n" + keys + " b: 1\n" + keys, lines + 2},
		"at the end":                {"a:\n" + keys + " b: 1\n", lines + 2},
		"noticed late":              {"a:\n b:\n" + strings.ReplaceAll(keys, "  ", "    ") + "  c: 1\n", 2},
		"before many comments":      {"a:\n  b: 1\n c:\n" + strings.Repeat("# comment\n", lines) + keys, 3},
		"before a long string":      {"a:\n  - b\n - \"c\n" + items + "  \"\n", 3},
		"after a long list":         {"a:\n  b: [\n" + items + "  ]\n c: 1\n", lines + 4},
		"comma missing in a list":   {"a: [\n" + items + "  {b: 1}\n  {b: 2},\n" + items + "]\n", lines + 2},
		"quote that is never ended": {"a: \"b\n" + keys, 1},
		"quote that ends too late":  {"a:\n  b: \"c\n" + keys + "  d: \"e\"\n", 2},
	} {
		search := newSyntaxSearch([]byte(c.text))
		if at, message := search.explain(); at.line != c.line {
			t.Errorf("%s: the error names line %d, want %d: %s", name, at.line, c.line, message)
		}
		if search.parsed > maxPasses*len(c.text) {
			t.Errorf("%s: parsed %d bytes, want at most %d times the file's %d", name, search.parsed, maxPasses, len(c.text))
		}
	}
}

func TestAValueThatIsAWholeLevelTooFarLeftIsReportedAtItsLine(t *testing.T) {
	text := "log:\n  level: info\nformat: json\n  # A comment.\n  a: 1\n  b: 2\n"
	if at, message := newSyntaxSearch([]byte(text)).explain(); at.line != 3 || !strings.HasSuffix(message, "from 0 to 2") {
		t.Errorf("line %d: %s, want line 3 and two spaces as the remedy", at.line, message)
	}
}

func TestAKeyWithoutItsColonIsReportedAtItsLineAboveALongList(t *testing.T) {
	for _, key := range []string{"allow", "allow" + fullWidthColon} {
		text := "listeners:\n  mqtt:\n    bind: :1883\n    " + key + "\n" + strings.Repeat("      - 10.0.0.1\n", 200) + "    upstream: emqx\n"
		_, problems := Parse("mqedge.yaml", []byte(text))
		if len(problems) != 1 || problems[0].Line != 4 || namesTheColon(problems[0]) != (key != "allow") {
			t.Errorf("%s: problems = %v, want one on line 4", key, problems)
		}
	}
}
