package haproxy

import (
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestOnlyLinesThatLeaveADecisionGetANote(t *testing.T) {
	const boilerplate = "global\n tune.ssl.default-dh-param 2048\n tune.maxaccept 10\ndefaults\n errorfile 503 /etc/haproxy/errors/503.http\n"
	for proxy, want := range map[string]string{
		"listen mqtt\n bind :1883\n server a 10.0.0.1:1883\n":           "",
		"listen web\n mode http\n bind :80\n server a 10.0.0.1:18083\n": ownErrorPages,
	} {
		result, err := importText(t, boilerplate+proxy, convert.Options{})
		must.Succeed(t, err)
		var got []string
		for _, line := range result.Messages(false) {
			_, text, _ := strings.Cut(line, "information: ")
			got = append(got, text)
		}
		if strings.Join(got, "\n") != want {
			t.Errorf("notes for %q = %q, want %q", proxy, got, want)
		}
	}
}
