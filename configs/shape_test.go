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

func TestTheRemedyForAVariableKeepsItOutOfUnrelatedKeys(t *testing.T) {
	const upstream, oneValue = "upstreams:\n  u:\n    ", "a ${…} cannot hold a list, so use one for each item: "
	for text, want := range map[string]string{
		upstream + "endpoints: ${NODES}":         oneValue + `write endpoints: [{address: "${NODES}"}]`,
		upstream + "endpoints: ${A}:1, ${B}":     oneValue + `write endpoints: [{address: "${A}:1"}, {address: "${B}"}]`,
		upstream + "endpoints: ${file:my nodes}": oneValue + `write endpoints: [{address: "${file:my nodes}"}]`,
		upstream + "dns: ${NAME}":                `write dns: {name: "${NAME}"}`,
		upstream + "source_addresses: ${FROM}":   oneValue + `write source_addresses: ["${FROM}"]`,
		upstream + "endpoints: [${NODE}]":        "a ${…} inside it needs quotes",
		"admin: ${ADMIN}":                        `write admin: {bind: "${ADMIN}"}`,
		"access_log: ${LOGS}/access.log":         `write access_log: {path: "${LOGS}/access.log"}`,
		"access_log: ${status}":                  `write access_log: {format: "${status}"}`,
	} {
		if _, problems := Parse("a.yaml", []byte(text)); !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%s: no %q in %v", text, want, problems)
		}
	}
}
