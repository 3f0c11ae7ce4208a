package docs_test

import (
	"flag"
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the table of metrics again")

func TestTheTableOfMetricsIsUpToDate(t *testing.T) {
	const file, marker = "reference/metrics.md", "<!-- The rest is written by go test ./docs -run Metrics -update -->\n"
	var rows []string
	for _, source := range glob(t, "../*/*.go", "../*/*/*.go") {
		if !strings.HasSuffix(source, "_test.go") && strings.Contains(read(t, source), `client_golang/prometheus"`) {
			rows = append(rows, metricRows(parse(t, source))...)
		}
	}
	slices.Sort(rows)
	written, _, _ := strings.Cut(read(t, file), marker)
	want := written + marker + "\n| metric | type | labels | meaning |\n|---|---|---|---|\n" + strings.Join(rows, "")
	if *update {
		write(t, file, want)
	}
	if read(t, file) != want {
		t.Errorf("%s is not up to date: run this test with -update", file)
	}
}

// metricRows reads the source, because a scrape lacks metrics that have no value yet. The strings in a call of a constructor are the
// metric's name, its help and its labels. A file can define a function desc that adds a prefix and labels of its own.
func metricRows(f *ast.File) []string {
	var rows, common []string
	prefix := ""
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			if isDesc(n.Lhs[0]) {
				if common = literals(n); strings.HasPrefix(common[0], "mqedge_") {
					prefix, common = common[0], common[1:]
				}
				return false
			}
		case *ast.CallExpr:
			texts := literals(n)
			if isDesc(n.Fun) {
				texts = slices.Concat([]string{prefix + texts[0], texts[1]}, common, texts[2:])
			} else if s, ok := n.Fun.(*ast.SelectorExpr); !ok || !strings.HasPrefix(s.Sel.Name, "New") {
				return true
			}
			if len(texts) > 1 && strings.HasPrefix(texts[0], "mqedge_") {
				rows = append(rows, fmt.Sprintf("| `%s` | %s | %s | %s |\n", texts[0], metricType(texts[0]), strings.Join(texts[2:], ", "), texts[1]))
			}
		}
		return true
	})
	return rows
}

func isDesc(e ast.Expr) bool {
	name, ok := e.(*ast.Ident)
	return ok && name.Name == "desc"
}

// metricType follows the naming conventions of Prometheus. A test in e2e compares labels and histograms with those of a running edge.
func metricType(name string) string {
	switch {
	case strings.HasSuffix(name, "_total"):
		return "counter"
	case strings.HasSuffix(name, "_seconds") && !regexp.MustCompile(`_(expiry|oldest|timestamp)_`).MatchString(name):
		return "histogram"
	}
	return "gauge"
}

// literals returns the string literals below a node.
func literals(node ast.Node) []string {
	var texts []string
	for n := range ast.Preorder(node) {
		if l, ok := n.(*ast.BasicLit); ok && literal(l) != "" {
			texts = append(texts, literal(l))
		}
	}
	return texts
}
