package haproxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestVeryManyRulesOfAKindGetOneNote(t *testing.T) {
	for rule, want := range map[string]string{
		"tcp-request content reject if { src_get_gpc0(t%d) gt 0 }":                        "HAProxy refuses some clients, depending on",
		"tcp-request connection reject if { src 10.0.0.%[1]d } { src_conn_cur ge %[1]d }": "HAProxy has 199 different connection limits here",
	} {
		var rules strings.Builder
		for i := range 199 {
			fmt.Fprintf(&rules, " "+rule+"\n", i+1)
		}
		result, err := importText(t, "defaults\n mode tcp\nlisten a\n bind :1883\n tcp-request connection track-sc0 src\n"+rules.String()+" server a 10.0.0.1:1883\n", convert.Options{})
		must.Succeed(t, err)
		if len(result.Notes) != 1 || !strings.HasPrefix(result.Notes[0].Text, want) {
			t.Errorf("%d notes, the first is %v", len(result.Notes), result.Notes[0])
		}
	}
}
