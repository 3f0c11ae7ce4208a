package haproxy

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAFileThatDecidesAloneStaysAFile(t *testing.T) {
	dir := t.TempDir()
	list, masks := filepath.Join(dir, "some.lst"), filepath.Join(dir, "masks.lst")
	must.Succeed(t, os.WriteFile(list, []byte("# some\n192.0.2.7\n\n198.51.100.0/24\n"), 0o600))
	must.Succeed(t, os.WriteFile(masks, []byte("10.0.0.0/255.0.0.0\n"), 0o600))
	const limit = "tcp-request connection track-sc0 src\n tcp-request connection reject if { src_conn_cur ge 50 } !{ src 10.0.0.0/8 }\n "
	for rules, want := range map[string]string{
		"tcp-request connection reject if { src -f LIST }":                                                         "[]  [] LIST",
		"tcp-request connection reject unless { src -f LIST }":                                                     "[] LIST [] ",
		"acl some src -f LIST\n tcp-request content accept if some\n tcp-request content reject":                   "[] LIST [] ",
		limit + "tcp-request connection reject if { src -f LIST }":                                                 "[]  [] LIST",
		"tcp-request connection reject if { src -f LIST 10.0.0.0/8 }":                                              "[]  [10.0.0.0/8 192.0.2.7/32 198.51.100.0/24] ",
		"tcp-request connection accept if { src 10.0.0.1 }\n tcp-request connection reject if { src -f LIST }":     "[]  [192.0.2.7/32 198.51.100.0/24] ",
		"tcp-request connection reject if { src -f " + masks + " }":                                                "[]  [10.0.0.0/8] ",
		"tcp-request connection reject if { src -f LIST }\n tcp-request connection reject if { src 192.0.2.8/32 }": "[]  [192.0.2.7/32 192.0.2.8/32 198.51.100.0/24] ",
	} {
		result, err := importText(t, listenWith(strings.ReplaceAll(rules, "LIST", list)), acceptingAll())
		must.Succeed(t, err)
		l := result.Config.Listeners["mqtt"]
		if got := strings.ReplaceAll(fmt.Sprint(l.Allow, " ", l.AllowFile, " ", l.Deny, " ", l.DenyFile), list, "LIST"); got != want {
			t.Errorf("%s: %s, want %s", rules, got, want)
		}
		copied := len(l.Deny) > 0
		if len(result.Notes) > 1 || copied != (len(result.Notes) == 1 && strings.Contains(result.Notes[0].Text, "are copied into allow and deny")) {
			t.Errorf("%s: %v", rules, result.Notes)
		}
	}
}

func TestACopiedDenyListIsLooser(t *testing.T) {
	const other = "http-request deny if { src 10.0.0.1 }\n "
	listed, empty := " { src -f "+fileWith(t, "192.0.2.7\n")+" }", " { src -f "+fileWith(t, "")+" }"
	hosts := " { hdr(host) -f " + fileWith(t, "a.example\nb.example \n") + " }"
	byMap := func(entry string) string { return "use_backend %[src,map_ip(" + fileWith(t, entry) + ")]" }
	for text, looser := range map[string]bool{
		webWith(other+"http-request deny if"+listed, ""):                                                         true,
		webWith(other+"http-request allow unless"+listed+"\n http-request deny", ""):                             true,
		webWith("http-request deny if { path /a }"+listed, ""):                                                   true,
		webWith("http-request deny if { path /a } { src 10.0.0.0/8 }"+empty, ""):                                 true,
		webWith(other+"use_backend empty if"+listed, ""):                                                         true,
		webWith("use_backend other if { path /a }", "http-request deny if"+listed):                               true,
		webWith("http-request deny if"+hosts, ""):                                                                true,
		webWith(byMap("192.0.2.7 empty"), ""):                                                                    true,
		strings.Replace(webWith("use_backend other if { path /a } !"+listed, ""), "default_backend main", "", 1): true,

		webWith(other+"http-request deny unless"+listed, ""):     false,
		webWith("http-request deny if { path /a } !"+listed, ""): false,
		webWith("use_backend other if"+listed, ""):               false,
		webWith("http-request deny unless"+hosts, ""):            false,
		webWith(byMap("192.0.2.7 other"), ""):                    false,
	} {
		result := must.Value(importText(t, text, convert.Options{}))(t)
		if got := result.LeftOut != nil; got != looser || !strings.Contains(fmt.Sprint(result.Notes), "import again") {
			t.Errorf("the listener is left out: %t, want %t, for\n%s%v", got, looser, text, result.Notes)
		}
	}
}

func TestNetworksWithoutALimitStayWithoutIt(t *testing.T) {
	const track = "tcp-request connection track-sc0 src"
	for rules, want := range map[string]string{
		track + "\n tcp-request connection reject if { src_conn_cur gt 50 } !{ src 10.0.0.0/8 }":      "50 [10.0.0.0/8]",
		track + " if !{ src 10.0.0.1 }\n tcp-request content reject if { sc0_conn_cur ge 10 }":        "10 [10.0.0.1/32]",
		track + "\n tcp-request connection reject if { src_conn_cur gt 50 }\n rate-limit sessions 10": "50 []",
	} {
		result, err := importText(t, listenWith(rules), convert.Options{})
		must.Succeed(t, err)
		if l := result.Config.Listeners["mqtt"]; fmt.Sprint(l.MaxConnectionsPerIP, l.Unlimited) != want {
			t.Errorf("%s: %d %v, want %s", rules, l.MaxConnectionsPerIP, l.Unlimited, want)
		}
	}
}

func TestAnExceptedPeerThatAFileRefusesIsNotTrusted(t *testing.T) {
	const rules = "option forwardfor except 10.0.0.0/31\n http-request deny "
	listed := " { src -f " + fileWith(t, "10.0.0.1\n") + " }"
	wantImport(t, webWith(rules+"if"+listed, ""), "deny_file", "trust_forwarded: [10.0.0.0/32]")
	wantImport(t, webWith(rules+"unless"+listed, ""), "allow_file", "trust_forwarded: [10.0.0.1/32]")
}
