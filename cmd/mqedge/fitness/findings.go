package fitness

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/numtext"
)

// maxShown limits the findings in one message.
const maxShown = 4

// Findings are the sentences with which a rule objects.
type Findings []string

// String joins the first findings into one line that is safe for a terminal.
func (f Findings) String() string {
	return admin.Printable(strings.Join(numtext.FirstOf(f, maxShown), "; "))
}

// onEachEdge applies a rule to each edge. It returns each finding once, and names its edges unless all agree.
func onEachEdge(f maintenance.Fitness, rule func(edge) []string) (found Findings) {
	edges := make(map[string][]string)
	for _, e := range f.Edges {
		for _, text := range rule(e) {
			if edges[text] == nil {
				found = append(found, text)
			}
			if !slices.Contains(edges[text], e.Edge) {
				edges[text] = append(edges[text], e.Edge)
			}
		}
	}
	for i, text := range found {
		if len(edges[text]) < len(f.Edges) {
			found[i] += " (on " + strings.Join(edges[text], ", ") + ")"
		}
	}
	return found
}
