package admin

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// placeholder matches a variable part of a path: {upstream} in a route's pattern, and NAME in the documentation.
var placeholder = regexp.MustCompile(`\{\w+\}|\b[A-Z]+\b`)

// requestKey writes a request in a form that is the same for a route and its documentation, such as "POST /api/v1/nodes/*/drain".
func requestKey(method, path string) string {
	path, _, _ = strings.Cut(path, "?")
	path = strings.TrimSuffix(path, "{$}")
	if strings.HasPrefix(path, profilePath) { // Go documents the individual profiles.
		path = profilePath
	}
	return method + " " + placeholder.ReplaceAllString(path, "*")
}

// wantAllRoutes checks that a document lists exactly the server's routes, apart from those that it may omit.
func wantAllRoutes(t *testing.T, document string, listed []string, mayOmit ...string) {
	t.Helper()
	s, _, _ := serveWithTokens(t)
	var served []string
	for pattern, handlers := range s.routes(nil) {
		for method := range handlers {
			key := requestKey(method, pattern)
			served = append(served, key)
			if !slices.Contains(listed, key) && !slices.Contains(mayOmit, key) {
				t.Errorf("the route %s %s is missing from %s", method, pattern, document)
			}
		}
	}
	for _, key := range listed {
		if !slices.Contains(served, key) {
			t.Errorf("no route serves the request %s from %s", key, document)
		}
	}
}

func TestTheAPIIndexListsExactlyTheRoutes(t *testing.T) {
	var listed []string
	for _, match := range regexp.MustCompile(`(?m)^([A-Z]+) +(/\S*)`).FindAllStringSubmatch(apiIndex, -1) {
		listed = append(listed, requestKey(match[1], match[2]))
	}
	const theIndexItself, dashboardFiles = "GET /api/v1/", "GET /ui/*"
	wantAllRoutes(t, "apiIndex in routes.go", listed, theIndexItself, dashboardFiles)
}

func TestTheAPIReferenceListsExactlyTheRoutes(t *testing.T) {
	page := string(must.Value(os.ReadFile("../../docs/reference/api.md"))(t))
	targets := firstColumnCode(page, "TARGET")
	var listed []string
	var method string
	for _, request := range firstColumnCode(page, "request") {
		path := request
		if words := strings.Fields(request); len(words) == 2 { // In a list of paths, only the first has the method.
			method, path = words[0], words[1]
		}
		if !strings.HasPrefix(path, "TARGET") {
			listed = append(listed, requestKey(method, path))
			continue
		}
		for _, target := range targets {
			listed = append(listed, requestKey(method, strings.Replace(path, "TARGET", target, 1)))
		}
	}
	describedInProse := []string{"GET /", "GET /ui/*", "GET /metrics", "GET /api/v1/"}
	wantAllRoutes(t, "the tables of requests in docs/reference/api.md", listed, describedInProse...)
}

// firstColumnCode returns the text between backticks in the first column of all Markdown tables in which that column has the given heading.
func firstColumnCode(page, heading string) (code []string) {
	backticks := regexp.MustCompile("`(.+?)`")
	for block := range strings.SplitSeq(page, "\n\n") {
		if !strings.HasPrefix(block, "| "+heading+" |") {
			continue
		}
		for row := range strings.Lines(block) {
			firstCell, _, _ := strings.Cut(row, " | ")
			for _, match := range backticks.FindAllStringSubmatch(firstCell, -1) {
				code = append(code, match[1])
			}
		}
	}
	return code
}
