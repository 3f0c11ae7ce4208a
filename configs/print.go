package configs

import (
	"bytes"
	"fmt"
	"net/netip"
	"reflect"
	"strconv"
	"time"

	"gopkg.in/yaml.v3"
)

// YAML returns the whole configuration, including defaults and passwords. Parsing it returns an equal Config. Empty conditions are left out,
// because they would cause warnings, and so are defaults that would have an effect if they were written.
func (c *Config) YAML() []byte { return printer{}.file(c) }

// Public is YAML without the values of the fields that are tagged as secrets. It has the keys that YAML leaves out, because clients of the API
// rely on these fields.
func (c *Config) Public() []byte {
	return printer{allKeys: true, hideSecrets: true}.file(c.withQueuesInForce())
}

// printer writes values as in a file.
type printer struct{ allKeys, hideSecrets bool }

func (p printer) file(c *Config) []byte {
	var b bytes.Buffer
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	// A tree of nodes made here cannot fail to encode, nor can a buffer to be written.
	if err := encoder.Encode(p.node(reflect.ValueOf(*c), "")); err != nil {
		panic(err)
	}
	encoder.Close()
	return b.Bytes()
}

// node returns v as it is written in a file.
func (p printer) node(v reflect.Value, tag reflect.StructTag) *yaml.Node {
	switch {
	case p.hideSecrets && isSecret(tag):
		return p.node(withoutSecret(v), "")
	case isScalar(v.Type()):
		return printedScalar(v, tag)
	case v.Kind() == reflect.Pointer:
		return p.node(v.Elem(), tag)
	case v.Kind() == reflect.Slice:
		return p.list(v, tag)
	case v.Kind() == reflect.Map:
		n := &yaml.Node{Kind: yaml.MappingNode}
		for _, name := range sorted(stringMap(v)) {
			n.Content = append(n.Content, text(name), p.node(v.MapIndex(reflect.ValueOf(name)), ""))
		}
		return n
	}
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, f := range fieldsOf(v.Type()) {
		value := v.Field(f.index)
		written, recorded := f.written(v)
		leftOut := f.restricts() && empty(value) || recorded && !written
		if value.Kind() == reflect.Pointer && value.IsNil() || leftOut && !p.allKeys {
			continue
		}
		n.Content = append(n.Content, text(f.key), p.node(value, f.tag))
	}
	return n
}

func (p printer) list(v reflect.Value, tag reflect.StructTag) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	if isScalar(v.Type().Elem()) {
		n.Style = yaml.FlowStyle
	}
	for i := range v.Len() {
		item := p.node(v.Index(i), tag)
		if item.Kind == yaml.MappingNode {
			item.Style = yaml.FlowStyle
		}
		n.Content = append(n.Content, item)
	}
	return n
}

func printedScalar(v reflect.Value, tag reflect.StructTag) *yaml.Node {
	if word := wordOf(tag); word != "" && v.Int() == wordValue {
		return text(word)
	}
	switch value := v.Interface().(type) {
	case time.Duration:
		return text(formatDuration(value))
	case netip.Prefix:
		return text(value.String())
	case int64:
		n := text(formatSize(value))
		if n.Value == strconv.FormatInt(value, 10) {
			n.Tag = "!!int"
		}
		return n
	case Factor:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: formatFactor(int64(value))}
	case Percent:
		return text(formatPercent(int64(value)))
	case int:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: strconv.Itoa(value)}
	case bool:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(value)}
	case string:
		if tag.Get("kind") == "format" { // the one value that is not expanded
			return text(value)
		}
		return text(escape(value))
	}
	panic("a type that no configuration has")
}

func text(s string) *yaml.Node {
	n := &yaml.Node{}
	n.SetString(s)
	return n
}

func stringMap(v reflect.Value) map[string]bool {
	m := map[string]bool{}
	for _, key := range v.MapKeys() {
		m[key.String()] = true
	}
	return m
}
