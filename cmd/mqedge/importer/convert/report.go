package convert

import "slices"

// TLSLimits says what holds for every listener that terminates TLS.
const TLSLimits = "TLS: mqedge has no cipher suites with DHE, CCM, CAMELLIA, ARIA, or AES-256 with CBC and SHA-2, and it refuses " +
	"TLS 1.0 and 1.1 unless tls.min_version allows them. Devices that support nothing else cannot connect."

// Messages returns the lines for the operator: the notes that need a decision, and [TLSLimits] if it applies. Information that
// several places share is given once. With verbose, there is a line for every note.
func (r *Result) Messages(verbose bool) (lines []string) {
	given := map[string]bool{}
	for _, n := range r.Notes {
		repeated := n.Severity == Information && given[n.Text]
		if verbose || !n.Detail && !repeated {
			lines, given[n.Text] = append(lines, n.String()), true
		}
	}
	for _, l := range r.Config.Listeners {
		if l.TLS != nil {
			return slices.Concat(lines, []string{TLSLimits})
		}
	}
	return lines
}
