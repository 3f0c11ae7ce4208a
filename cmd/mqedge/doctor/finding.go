package doctor

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// Severity is the importance of a finding.
type Severity string

const (
	Error   Severity = "error"   // mqedge will not start, or not serve clients
	Warning Severity = "warning" // it works, but perhaps not with many clients or after a failure
	Note    Severity = "note"    // for information only
)

// Finding is the result of a check.
type Finding struct {
	Severity Severity  `json:"severity"`
	Check    string    `json:"check"`    // the name of the check that found it
	What     string    `json:"what"`     // one line
	Why      string    `json:"why"`      // why it matters, and the alternatives
	Details  []string  `json:"details"`  // the affected items
	Commands []string  `json:"commands"` // shell commands that solve the problem
	Sysctls  []Setting `json:"sysctls"`  // kernel settings that solve the problem
}

// Setting is a kernel setting with its recommended value.
type Setting struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// Report contains the findings of all checks.
type Report struct {
	Findings []Finding `json:"findings"` // the worst first
	Checked  []string  `json:"checked"`  // the names of the checks

	PublishedTo []string `json:"published_to,omitempty"` // the topic filters of the test messages

	RSASigner string `json:"rsa_signer"` // as in `mqedge version`
}

// Clean reports whether there are neither errors nor warnings.
func (r Report) Clean() bool {
	return !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity != Note })
}

func (r Report) count(s Severity) int {
	return slicesx.Count(r.Findings, func(f Finding) bool { return f.Severity == s })
}

func (r Report) sort() {
	rank := func(s Severity) int { return slices.Index([]Severity{Error, Warning, Note}, s) }
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(rank(a.Severity), rank(b.Severity)) })
}
