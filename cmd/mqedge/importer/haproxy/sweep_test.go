package haproxy

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

// swept has a frontend on port 8443 with every kind of section in its scope, and a bystander on port 1883.
const swept = `global
 ssl-default-bind-options no-tlsv11
resolvers dns
 nameserver a 10.0.0.53:53
defaults base
 mode http
defaults web from base
 default-server check
frontend f from web
 bind :8443 ssl crt CERT
 http-request allow if { src 10.0.0.0/8 }
 use_backend api if { path_beg /api }
 use_backend closed if { path_beg /closed }
 default_backend site
backend closed from web
 timeout server 1m
defaults other
 mode http
backend api
 server-template a 2 api.example:80 resolvers dns
backend site
 server a 10.0.0.1:80`

const bystander = "\ndefaults\n mode tcp\nlisten bystander\n bind :1883\n server a 10.0.0.1:1883\n"

func TestAnUnknownKeywordBlocksTheFrontendInEveryPosition(t *testing.T) {
	lines := strings.Split(strings.Replace(swept, "CERT", folder(t)+"/certs/both.pem", 1), "\n")
	if result, err := importText(t, strings.Join(lines, "\n")+bystander, convert.Options{}); err != nil || len(result.Config.Listeners) != 2 {
		t.Fatalf("without an unknown keyword: %v, %v", result, err)
	}
	for i, text := range lines {
		insertions := map[string]int{ // with the distance of the line that has to be named
			"\n frobnicate on": 1, "\n option frobnicate": 1, "\n no option frobnicate": 1, "\n http-request frobnicate": 1, "\n tcp-request content lua.check": 1,
			"\n.if defined(X)\n frobnicate\n.endif": 2, "\n.if defined(X)\n.else\n tcp-request content reject\n.endif": 3,
		}
		if first := strings.Fields(text)[0]; !slices.Contains([]string{"global", "resolvers", "defaults", "frontend", "backend", "nameserver"}, first) && !strings.Contains(text, "{ path") {
			insertions[" frobnicate"] = 0
		}
		for inserted, distance := range insertions {
			file := filepath.Join(t.TempDir(), "haproxy.cfg")
			changed := strings.Join(slices.Concat(lines[:i], []string{text + inserted}, lines[i+1:]), "\n") + bystander
			must.Succeed(t, os.WriteFile(file, []byte(changed), 0o600))
			result, err := Import([]string{file}, convert.Options{})
			must.Succeed(t, err)
			place := convert.Place{File: file, Line: i + 1 + distance}
			named := slices.ContainsFunc(result.Notes, func(n convert.Note) bool { return n.Severity == convert.Looser && n.Line == place.Line })
			inGlobal := i < 2
			if !named || !slices.Contains(result.LeftOut, "0.0.0.0:8443") || slices.Contains(result.LeftOut, "0.0.0.0:1883") != inGlobal {
				t.Errorf("%q after %q: left out %v, notes %v", inserted, text, result.LeftOut, result.Notes)
			}
			if result, err = Import([]string{file}, convert.Options{Accept: []string{place.String()}}); err != nil || result.LeftOut != nil {
				t.Errorf("%q after %q cannot be accepted: %v, %v", inserted, text, result.Notes, err)
			}
		}
	}
}

func TestWhatIsTranslatedOnlyInPartBlocksTheFrontend(t *testing.T) {
	dir := folder(t) + "/certs"
	must.Succeed(t, os.WriteFile(dir+"/strict.list", []byte(dir+"/both.pem [ca-file ca.pem verify required] a.example\n"), 0o600))
	for _, rule := range []string{
		"use_backend other if { hdr(x-key) secret }",
		"http-request deny if { path_beg -i /dashboard }",
		"http-request deny if { path_beg /admin } { method POST }",
		"http-request auth unless { http_auth(users) }",
		"http-request allow if { path /a }\n http-request deny if { hdr(x-key) bad }",
		"http-request allow { src 10.0.0.0/8 }",
		"http-request deny if undefined",
		"http-request deny if { path,regsub(a,b) /b }",
		"http-request set-header X-User %[ssl_c_serial,hex]",
		"http-request del-header X-Admin- -m beg",
		"redirect location /login if { path_beg /private }",
		`acl bad src "${UNSET_FOR_THE_TEST}"`,
		"bind :81 interface eth0",
		"bind :::81 v6only",
		"bind :81 ssl crt " + dir + "/both.pem verify requird",
		"bind :81 ssl crt-list " + dir + "/strict.list",
		"bind 127.0.0.1:80 ssl crt " + dir + "/both.pem",
	} {
		result, err := importText(t, webWith(rule, ""), convert.Options{})
		if err != nil || result.LeftOut == nil || len(result.Config.Listeners) > 0 {
			t.Errorf("%s: %v\n%s%v", rule, err, result.YAML, result.Notes)
		}
	}
}

func TestARiskOfASharedBackendBlocksEachFrontend(t *testing.T) {
	result, err := importText(t, "frontend a\n bind :1\n default_backend b\nfrontend c\n bind :2\n default_backend b\n"+
		"backend b\n server a 10.0.0.1:1883 source 0.0.0.0 usesrc clientip\n", convert.Options{})
	must.Succeed(t, err)
	if len(result.LeftOut) != 2 {
		t.Errorf("left out: %v", result.LeftOut)
	}
}
