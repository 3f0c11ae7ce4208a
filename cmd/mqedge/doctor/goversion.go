package doctor

import (
	"fmt"

	"github.com/mqedge/mqedge/internal/goversion"
)

// exposesHTTP2Crash reports whether this program was built with a faulty HTTP/2 server, and the configuration lets clients reach that server.
func exposesHTTP2Crash(s subject) bool {
	return s.config != nil && goversion.HasHTTP2Crash(s.host.GoVersion) && len(s.config.HTTP2Listeners()) > 0
}

// http2Crash is only a note, so that scripts which test doctor's exit code work with every supported version of Go.
func http2Crash(s subject) []Finding {
	finding := Finding{
		Severity: Note, What: fmt.Sprintf("this mqedge was built with %s, whose HTTP/2 server one client can crash", s.host.GoVersion),
		Why: fmt.Sprintf("The listeners below accept HTTP/2, and a crash would end the connections of all listeners (%s). "+
			"Go 1.26.9 and 1.27.2 correct the fault. Build mqedge again in its source directory, install it, and run mqedge upgrade.", goversion.Advisory),
		Commands: []string{goversion.Rebuild},
	}
	for _, name := range s.config.HTTP2Listeners() {
		finding.Details = append(finding.Details, "listeners."+name)
	}
	return []Finding{finding}
}
