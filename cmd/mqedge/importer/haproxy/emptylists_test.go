package haproxy

import "testing"

func TestAnEmptyListKeepsItsFile(t *testing.T) {
	first, second := fileWith(t, ""), fileWith(t, "# Nobody yet.\n")
	listed := "{ src -f " + first + " }"
	deny := "http-request deny if " + listed
	for rules, want := range map[string]string{
		deny:                                   "deny_file: " + first,
		deny + " || !{ src 10.0.0.0/8 }":       "allow: [10.0.0.0/8] deny_file: " + first,
		deny + " || { src -f " + second + " }": "{source_file: " + second + ", refuse: true}",
		"http-request allow if { src 10.0.0.1 }\n " + deny: "keep these addresses out of the file",
		"http-request deny if { path /a } !" + listed:      "{source_file: " + first + ", exact_path: /a, upstream: main}",
		"use_backend other if " + listed:                   "{source_file: " + first + ", upstream: other}",
	} {
		wantImport(t, webWith(rules, ""), want, "!is empty", "!looser")
	}
}

func TestAnEmptyListThatCannotBeKeptGetsInformation(t *testing.T) {
	listed := "{ src -f " + fileWith(t, "") + " }"
	for _, rule := range []string{"http-request allow if " + listed, "use_backend other if { src 10.0.0.0/8 } " + listed} {
		wantImport(t, webWith(rule, ""), "is empty", "!_file:", "!looser")
	}
}

func TestCopiedListsOfLimitsAndTrustedPeersGetInformation(t *testing.T) {
	listed := "{ src -f " + fileWith(t, "10.0.0.1\n") + " }"
	wantImport(t, webWith("http-request set-src hdr(x-forwarded-for) if "+listed, ""), "copied into websocket.trust_forwarded")
	limit := "tcp-request connection track-sc0 src unless " + listed + "\n tcp-request connection reject if { sc0_conn_cur gt 9 }"
	wantImport(t, listenWith(limit), "copied into the limits")
}

func TestTheRulesOfABackendForAnEmptyListDoNotFailTheImport(t *testing.T) {
	rule := "use_backend other if { src -f " + fileWith(t, "") + " }"
	wantImport(t, webWith(rule, "http-request deny if { method POST }"), "is empty", "!looser")
}
