package nginx

import (
	"maps"
	"slices"
	"strings"
)

// constants maps variables to the text that replaces them at some point of a server, as after "set $backend emqx:8083". The text can
// contain variables that stay unresolved, such as $host. A variable that only some requests set gets the placeholder unknownValue.
// A map or geo whose value differs between clients is absent.
type constants map[string]string

// replaceConstants writes the values of constant variables into the directives that lead to endpoints, so that the rest of the import
// does not see these variables. It needs the result of readVariables.
func (im *importer) replaceConstants(section *directive) {
	global := constants{}
	for name, d := range im.variables {
		shadowedByRegexpGroup := d.shadowedBy != nil
		if value, ok := d.onlyValue(); ok && !shadowedByRegexpGroup {
			global[name] = value
		}
	}
	for _, server := range section.named("server") {
		ofServer := global.after(server)
		im.replaceIn(server, ofServer)
		for _, location := range locations(server) {
			im.replaceIn(location, ofServer.after(location)) // nginx does not run the set directives of an outer location.
		}
	}
}

func (im *importer) replaceIn(block *directive, c constants) {
	names := []string{"proxy_pass", "grpc_pass"}
	if !has(block, "location") { // Otherwise inner locations inherit these, and may have other values.
		names = append(names, "proxy_set_header", "grpc_set_header", "proxy_ssl_name", "grpc_ssl_name")
	}
	for _, d := range block.block {
		last := len(d.args) - 1
		if last < 0 || !slices.Contains(names, d.name) || !strings.Contains(d.args[last], "$") {
			continue
		}
		for _, name := range anyVariable.FindAllString(d.args[last], -1) {
			if definition := im.variables[variable(name)]; definition != nil && c.expand(name) != name {
				im.usedByImport[definition.directive] = true
			}
		}
		d.args[last], d.hadVariables = c.expand(d.args[last]), true
	}
}

// onlyValue returns the value of a map or geo that has the same one for all clients.
func (d *directive) onlyValue() (value string, ok bool) {
	defaults := d.named("default")
	if defaults == nil || len(defaults[0].args) != 1 || d.syntaxError() != "" {
		return "", false
	}
	value = defaults[0].args[0]
	differs := func(e *directive) bool { return e.entryError() != "" || len(e.args) == 1 && e.args[0] != value }
	return value, !strings.Contains(value, "$") && !slices.ContainsFunc(d.block, differs)
}

// after returns the constants after nginx has run the set directives of a block, which it does in order and before it passes a request on.
func (c constants) after(block *directive) constants {
	c = maps.Clone(c)
	c.run(block, true)
	return c
}

// run applies the set directives of a block. always means that all requests get to the next directive.
func (c constants) run(block *directive, always bool) {
	for _, d := range block.block {
		switch {
		case d.name == "if":
			c.run(d, false)
			always = always && !slices.ContainsFunc(d.block, skipsLaterSets)
		case skipsLaterSets(d):
			always = false
		case d.name == "set" && len(d.args) == 2:
			name, value := variable(d.args[0]), c.expand(d.args[1])
			before, known := c[name]
			differsByRequest := !always && (!known || before != value)
			if differsByRequest || len(value) > maxValue { // Each "set $a $a$a" doubles the length.
				value = "$" + unknownValue
			}
			c[name] = value
		}
	}
}

// unknownValue is a variable that no file defines. It stands for a value that depends on the request.
const unknownValue = "set_for_some_requests"

func skipsLaterSets(d *directive) bool {
	isRewriteWithFlag := d.name == "rewrite" && len(d.args) > 2 // The flag is last, break, redirect or permanent.
	return d.name == "break" || isRewriteWithFlag
}

func (c constants) expand(text string) string {
	var done string
	for {
		at := anyVariable.FindStringIndex(text)
		if at == nil {
			return join(done, text)
		}
		value, known := c[variable(text[at[0]:at[1]])]
		if !known {
			value = text[at[0]:at[1]]
		}
		done, text = join(join(done, text[:at[0]]), value), text[at[1]:]
	}
}

// join concatenates two texts, and keeps the second from becoming part of the name of a variable at the end of the first.
func join(a, b string) string {
	i := strings.LastIndexByte(a, '$')
	if i >= 0 && variable(a[i:]) != "" && len(anyVariable.FindString(a[i:]+b)) > len(a[i:]) {
		a = a[:i] + "${" + a[i+1:] + "}"
	}
	return a + b
}
