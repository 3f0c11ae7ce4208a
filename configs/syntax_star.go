package configs

import (
	"fmt"
	"regexp"
)

// starAsHost matches a line that has an address in the form of HAProxy and nginx, such as "bind: *:8883" or the list item "- *:8883".
// It matches no other keys, because the message repeats the port, and the value of another key can be a password.
var starAsHost = regexp.MustCompile(`(?:\bbind: +(?:\[(?:[^\]]*,)? *)?|^ *- +)\*(:\d+)\b`)

// unquotedStarMessage explains a line in which YAML has taken the * of a value for an alias, as in "sni: *.example.com".
func unquotedStarMessage(line string) string {
	if m := starAsHost.FindStringSubmatch(line); m != nil {
		// Quotes alone would only lead to the next error, so the message gives the final remedy at once.
		return "not valid YAML: a value that begins with * needs quotes, and * is not supported as a host: " + anyHostRemedy(m[1])
	}
	return `not valid YAML: a value that begins with * or & needs quotes, as in "*.example.com"`
}

// anyHostRemedy says how to listen on all addresses of the host. The port includes its colon. The second form has quotes, because YAML
// would take its brackets for a list.
func anyHostRemedy(port string) string {
	return fmt.Sprintf(`write 0.0.0.0%s, or "[::]%[1]s" for IPv6 as well`, port)
}
