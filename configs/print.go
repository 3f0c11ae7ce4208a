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

// YAML returns the whole configuration, including defaults. A secret that comes from another file or a variable appears as its ${…}, and
// any other secret as it is. Parsing the result returns an equal Config. It omits empty restrictions, such as `allow: []`, which are
// errors. It also omits unset keys such as drain.over, whose mere presence has an effect.
func (c *Config) YAML() []byte {
	root := printer{}.node(reflect.ValueOf(*c), "")
	c.secretReferences.restore(root, path{})
	return encodeFile(root)
}

// Public is like [Config.YAML], but hides the values that are tagged as secrets. It includes the keys which that method omits, because
// clients of the API rely on them.
func (c *Config) Public() []byte {
	return encodeFile(printer{allKeys: true, hideSecrets: true}.node(reflect.ValueOf(*c.withEffectiveQueues()), ""))
}

func encodeFile(root *yaml.Node) []byte {
	var b bytes.Buffer
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	// A tree of nodes made here cannot fail to encode, nor can a buffer to be written.
	if err := encoder.Encode(root); err != nil {
		panic(err)
	}
	encoder.Close()
	return b.Bytes()
}

// printer writes values as in a file.
type printer struct{ allKeys, hideSecrets bool }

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
		written, presenceMatters := f.written(v)
		isEmptyRestriction := f.restricts() && empty(value)
		leftOut := isEmptyRestriction || presenceMatters && !written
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
	if word := autoOrOff(tag); word != "" && v.Int() == keywordValue {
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
		if tag.Get("kind") == "format" { // ${…} is not expanded in a log format, so it needs no escaping.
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
