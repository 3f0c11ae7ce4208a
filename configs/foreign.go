package configs

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"

	"github.com/mqedge/mqedge/internal/shellword"
	"github.com/mqedge/mqedge/internal/textfile"
)

var (
	ofNginx   = regexp.MustCompile(`(?m)^[ \t]*(events|http|stream|mail|server|upstream[ \t]+\S+)[ \t]*(\{|$)`)
	semicolon = regexp.MustCompile(`(?m);[ \t]*(#|\}|$)`)
	ofHAProxy = regexp.MustCompile(`(?m)^(global|defaults|(frontend|backend|listen)[ \t]+\S+)[ \t]*(#.*)?$`)
)

// Foreign returns "nginx" or "haproxy" if the file is a configuration of that program, which `mqedge import` can convert, or else "".
func Foreign(file string) string {
	data, err := readConfig(file)
	if err != nil {
		return ""
	}
	return foreign(textfile.Decode(data))
}

func foreign(data []byte) string {
	switch {
	case ofNginx.Match(data) && semicolon.Match(data):
		return "nginx"
	case ofHAProxy.Match(data) && !bytes.Contains(data, []byte("listeners:")):
		return "haproxy"
	}
	return ""
}

// rejectNginxOrHAProxy records an error and returns true if data is a configuration of one of these programs.
func (r *report) rejectNginxOrHAProxy(data []byte) bool {
	names := map[string]string{"nginx": "nginx", "haproxy": "HAProxy"}
	program := foreign(data)
	if program == "" {
		return false
	}
	result := "mqedge.yaml"
	if filepath.Base(r.file) == result { // The shell would empty the file before the import has read it.
		result = "imported.yaml"
	}
	r.add(position{1, 1}, "", fmt.Sprintf("this is a configuration file for %s: convert it with mqedge import %s %s > %s",
		names[program], program, shellword.Path(r.file), result), asError)
	return true
}
