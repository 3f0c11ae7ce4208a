package problem

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/internal/numtext"
)

// Group is problems that people see together. There is at least one. edge/admin/ui/attention.js groups in the same way.
type Group []Problem

// ByRemedy joins the problems of one kind that have the same remedy. The groups are in the order of their first problems.
func ByRemedy(list []Problem) []Group {
	return gather(list, func(a, b Problem) bool { return a.Kind == b.Kind && a.Remedy == b.Remedy })
}

// ByCause joins the problems of one kind that have the same remedy and the same cause. One without a cause stays alone.
func ByCause(list []Problem) []Group {
	return gather(list, func(a, b Problem) bool {
		sameCause := a.Cause != "" && a.Cause == b.Cause
		return sameCause && a.Kind == b.Kind && a.Remedy == b.Remedy
	})
}

// Message returns one text for a group of [ByCause]. It begins with up to maxNames names of those that are affected.
func (g Group) Message(maxNames int) string {
	if len(g) == 1 {
		return g[0].Message
	}
	var names []string
	for _, p := range g {
		names = append(names, p.Name)
	}
	slices.SortFunc(names, numtext.Compare)
	names = slices.Compact(names)
	text := strings.Join(names[:min(len(names), maxNames)], ", ")
	if more := len(names) - maxNames; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text + ": " + g[0].Cause
}

// gather puts each problem into the first group to whose first problem it belongs.
func gather(list []Problem, belongs func(a, b Problem) bool) []Group {
	var groups []Group
	for _, p := range list {
		i := slices.IndexFunc(groups, func(g Group) bool { return belongs(g[0], p) })
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], p)
	}
	return groups
}
