package report

import (
	"slices"
	"strings"
)

// distribution returns the families of the distribution's nginx and HAProxy, which are also the names of these programs.
func distribution() []string { return []string{"nginx", "haproxy"} }

// furtherBuilds returns the families of the further builds of nginx and HAProxy, such as nginx@aws-lc, in the order of their rows.
func furtherBuilds(scenarios ...Scenario) (families []string) {
	for _, s := range scenarios {
		for _, row := range s.Rows {
			isFurther := row.isReference() && row.Family != row.program()
			if isFurther && !slices.Contains(families, row.Family) {
				families = append(families, row.Family)
			}
		}
	}
	return families
}

// program returns the family without the name of a build: nginx for nginx@aws-lc.
func (r Row) program() string {
	program, _, _ := strings.Cut(r.Family, "@")
	return program
}

// isReference reports whether the row is of a build of nginx or HAProxy, with which mqedge is compared.
func (r Row) isReference() bool { return slices.Contains(distribution(), r.program()) }
