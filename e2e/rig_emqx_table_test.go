//go:build emqx && linux

package e2e

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"testing"
	"text/tabwriter"
)

// emqxCheck is a row of the table that `make test-emqx` prints.
type emqxCheck struct{ name, promise string }

// emqxTable collects the results of the checks.
type emqxTable struct {
	t       *testing.T
	title   string
	results map[emqxCheck]string
}

// newEMQXTable returns a table that is printed at the end of the test.
func newEMQXTable(t *testing.T, title string, checks ...emqxCheck) *emqxTable {
	table := &emqxTable{t, title, make(map[emqxCheck]string)}
	t.Cleanup(func() {
		if t.Failed() {
			table.print(t.Output(), checks) // There it follows the errors and the logs.
		} else {
			table.print(os.Stdout, checks)
		}
	})
	return table
}

// require runs a check that all later ones depend on. What it starts lasts until the end of the test.
func (table *emqxTable) require(c emqxCheck, check func()) {
	table.results[c] = "FAILED"
	check()
	if table.t.Failed() {
		table.t.FailNow()
	}
	table.results[c] = "passed"
}

// run runs a check as a subtest.
func (table *emqxTable) run(c emqxCheck, check func(*testing.T)) {
	table.t.Run(c.name, func(t *testing.T) {
		t.Cleanup(func() {
			table.results[c] = "passed"
			if t.Failed() {
				table.results[c] = "FAILED"
			}
		})
		check(t)
	})
}

func (table *emqxTable) skip(c emqxCheck, reason string) { table.results[c] = "NOT TESTED: " + reason }

func (table *emqxTable) print(out io.Writer, checks []emqxCheck) {
	fmt.Fprintf(out, "\n%s\n\n", table.title)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "CHECK\tWHAT MUST HOLD\tRESULT")
	for _, c := range checks {
		fmt.Fprintf(w, "%s\t%s\t%s\n", c.name, c.promise, cmp.Or(table.results[c], "not run"))
	}
	w.Flush()
	fmt.Fprintln(out)
}
