package edge

import (
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/goversion"
)

// warnOfHTTP2Crash logs once in the life of the process that clients can reach a faulty HTTP/2 server: at the start, or in the reload that adds
// the first such listener. It is no entry in the list of problems, because a supported build must not make monitoring fail.
func (e *Edge) warnOfHTTP2Crash(c *configs.Config) {
	listeners := c.HTTP2Listeners()
	if len(listeners) == 0 || !goversion.HasHTTP2Crash(e.options.GoVersion) {
		return
	}
	e.http2Warning.Do(func() {
		e.log.Warn("mqedge was built with a version of Go whose HTTP/2 server one client can crash, which would end all connections",
			"go", e.options.GoVersion, "advisory", goversion.Advisory, "listeners", listeners,
			"remedy", "run `"+goversion.Rebuild+"` in mqedge's source directory, install the result, and run `mqedge upgrade`")
	})
}
