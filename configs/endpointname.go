package configs

import (
	"fmt"
	"strings"
	"unicode"
)

// maxEndpointName is also what gossip accepts for the name of an announced endpoint.
const maxEndpointName = 64

// checkEndpointName accepts a single printable word that cannot be taken for an address.
func checkEndpointName(text string) error {
	if err := checkPrintable(text, maxEndpointName); err != nil {
		return err
	}
	if strings.ContainsFunc(text, func(r rune) bool { return r == ':' || r == '/' || unicode.IsSpace(r) }) {
		return fmt.Errorf("%s contains a space, a colon or a slash: write a name such as node2", quote(text))
	}
	return nil
}

// IsEndpointName reports whether an endpoint may have this name.
func IsEndpointName(text string) bool { return text != "" && checkEndpointName(text) == nil }

// checkEndpointNames checks that no two endpoints of an upstream have one name, since commands accept it in place of the address.
func (c *checker) checkEndpointNames(endpoints []Endpoint, path string) {
	first, hosts := map[string]int{}, map[string]string{}
	for i, endpoint := range endpoints {
		if address, err := splitAddress(endpoint.Address); err == nil && endpoint.Node != "" {
			if other, seen := hosts[endpoint.Node]; seen && other != address.host {
				c.warnf(fmt.Sprintf("%s.endpoints[%d].node", path, i), "%s is also the node of an endpoint on %s, so both are drained and checked as one: "+
					"choose another name if they are different servers", quote(endpoint.Node), other)
			}
			hosts[endpoint.Node] = address.host
		}
		if number := first[endpoint.Name]; endpoint.Name != "" && number > 0 {
			c.errorf(fmt.Sprintf("%s.endpoints[%d].name", path, i), "%s is already the name of endpoint number %d: choose another name",
				quote(endpoint.Name), number)
			continue
		}
		first[endpoint.Name] = i + 1
	}
}
