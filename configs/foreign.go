package configs

import (
	"bytes"
	"fmt"
	"regexp"

	"github.com/mqedge/mqedge/internal/textfile"
)

var (
	ofNginx   = regexp.MustCompile(`(?m)^[ \t]*(events|http|stream|mail|server|upstream[ \t]+\S+)[ \t]*(\{|$)`)
	semicolon = regexp.MustCompile(`(?m);[ \t]*(#|\}|$)`)
	ofHAProxy = regexp.MustCompile(`(?m)^(global|defaults|(frontend|backend|listen)[ \t]+\S+)[ \t]*(#.*)?$`)
)

// Foreign returns the program whose configuration a file is, nginx or haproxy, or "" for every other file. These can be converted.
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

// foreign reports a configuration of another program, and whether data is one.
func (r *report) foreign(data []byte) bool {
	names := map[string]string{"nginx": "nginx", "haproxy": "HAProxy"}
	program := foreign(data)
	if program == "" {
		return false
	}
	r.add(position{1, 1}, "", fmt.Sprintf("this is a configuration file for %s: convert it with mqedge import %s %s > mqedge.yaml",
		names[program], program, r.file), false)
	return true
}
