package configs

import (
	"fmt"
	"strings"
	"testing"
)

func TestTheRemedyForALogIsNoFileNamedSyslogOrStdout(t *testing.T) {
	for text, want := range map[string]string{
		"access_log: syslog": "write access_log: {syslog: {address: …}}",
		"log: syslog":        "write log: {syslog: {address: …}}",
		"access_log: stdout": `write access_log: {path: "-"}`,
	} {
		if _, problems := Parse("a.yaml", []byte(text)); !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%s: no %q in %v", text, want, problems)
		}
	}
}
