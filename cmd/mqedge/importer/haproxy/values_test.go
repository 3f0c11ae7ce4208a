package haproxy

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

const userName = "req.payload(0,0),mqtt_field_value(connect,username)"

// fileWith returns the path of a new file.
func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "list")
	must.Succeed(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestARuleKeepsEverySpellingThatItMatches(t *testing.T) {
	for _, test := range []string{"path_reg ^/[Aa]1", "path_reg (?i)^/a1", "path_beg -i /a1", "path,lower -m beg /a1"} {
		wantImport(t, webWith("http-request deny if { "+test+" }", ""), "{path: [/a1*, /A1*], refuse: true}", "!than before")
	}
	for _, test := range []string{" -i a1", ",lower a1", ",upper A1", " -m reg (?i)^a1$"} {
		wantImport(t, listenWith("tcp-request content reject if { "+userName+test+" }"), "{username: [a1, A1], refuse: true}", "!than before")
	}
}

func TestLostSpellingsAreLooserIfTheyAvoidARefusal(t *testing.T) {
	for _, rule := range []string{
		"http-request deny if { path_reg (?i)^/dashboard }", "http-request deny if { path_beg -i /dashboard }",
		"use_backend other unless { path_beg -i /dashboard }",
	} {
		wantImport(t, webWith(rule, ""), "looser than before")
	}
	wantImport(t, webWith("http-request deny unless { path_beg -i /dashboard }", ""), "stricter than before", "!looser")
}

func TestAHostThatNeverMatchedGetsNoRoute(t *testing.T) {
	for _, test := range []string{
		"hdr(host) *.example", "hdr(host),lower A.example", "hdr(host) -f " + fileWith(t, "*.example\n"),
		"hdr(host) -f " + fileWith(t, "a.example \n"), "hdr(host),lower -f " + fileWith(t, "A.example\n") + " -i",
	} {
		wantImport(t, webWith("use_backend other if { "+test+" }", ""), "never matched", "!upstream: other", "!looser")
	}
}

func TestRefusingAHostInCapitalsIsStricter(t *testing.T) {
	wantImport(t, webWith("http-request deny if { hdr(host) A.example }", ""), "stricter than before: HAProxy matches A.example only")
	wantImport(t, webWith("http-request deny if { hdr(host) -i A.example }", ""), "!than before")
}

func TestAFileOfNamesIsCopiedOnlyIfMqedgeReadsItDifferently(t *testing.T) {
	allowing := func(names string) string {
		return listenWith("tcp-request content reject unless { " + userName + " -f " + fileWith(t, names) + " }")
	}
	wantImport(t, allowing("# A comment.\r\n a\r\nPump 7"), "username_file", "!information", "!than before")
	wantImport(t, allowing(""), "username_file", "!information")
	wantImport(t, allowing("a # old\n"), "username_file", "never matched")
	wantImport(t, allowing("a \nb\n"), "username: ['a ', b]", "are copied", "!than before")
	wantImport(t, allowing("dev-*\nb\n"), "{username: b, upstream", "stricter than before", "!looser")
}

func TestADeniedNameThatRoutesCannotExpressIsLooser(t *testing.T) {
	wantImport(t, listenWith("tcp-request content reject if { "+userName+" -f "+fileWith(t, "dev-*\n")+" }"), "looser than before")
	wantImport(t, webWith("http-request deny if { hdr(host) -f "+fileWith(t, "a.example:80\n")+" }", ""), "looser than before")
}

func TestALostValueMakesNoDifferenceInARuleThatDecidesNothing(t *testing.T) {
	const star = " { " + userName + " dev-* }"
	for _, rules := range []string{
		"tcp-request content accept if { req.payload(0,0),mqtt_is_valid }\n tcp-request content reject if" + star,
		"use_backend main unless" + star,
		"use_backend %[src,map_ip(" + fileWith(t, "") + ")]\n use_backend other if" + star,
	} {
		wantImport(t, withBackends(rules, "", ""), "!than before")
	}
}

func TestAWordMatchesBetweenAllDelimitersOfHAProxy(t *testing.T) {
	wantImport(t, listenWith("tcp-request content reject if { "+userName+" -m dir dev }"), "[dev, ", " dev/*")
	wantImport(t, listenWith("tcp-request content reject if { "+userName+" -m dom dev }"), "*/dev/*", "*:dev.*")
}

func TestOnlyAStarIsSaidNeverToHaveMatched(t *testing.T) {
	wantImport(t, webWith("http-request deny if { hdr(host) -f "+fileWith(t, "a.example:80\n")+" }", ""), "!never matched")
	wantImport(t, listenWith("tcp-request content reject if { "+userName+" dev-* }"), "* never matched")
}

func TestTheSpellingsOfARefusedPathShareANote(t *testing.T) {
	text := webWith("use_backend other if { path_beg -i /emqx/ }", `http-request replace-path /emqx/(.*) /\1`)
	wantImport(t, text, "paths such as /Emqx/", "!paths such as /EMQX/")
}

func TestARuleThatExcludesALongPathInAnyCaseSaysHowToImportIt(t *testing.T) {
	const rule, path = "use_backend other if { hdr(host) a.example } !{ path_beg ", "/.well-known/acme-challenge/ }"
	wantImport(t, webWith(rule+"-i "+path, ""), "looser", "remove -i")
	wantImport(t, webWith(rule+path, ""), "!looser")
}
