package configs

import (
	"bytes"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"time"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// YAML returns the whole configuration, including defaults and passwords. Parsing it returns an equal Config. Empty conditions are left out,
// because they would cause warnings.
func (c *Config) YAML() []byte { return printer{}.file(c) }

// printer writes values as in a file.
type printer struct{ emptyConditions bool }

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

func (a *Active) hideSecrets() {
	for _, secret := range []*string{&a.Password, &a.Authorization} {
		if *secret != "" {
			*secret = "(hidden)"
		}
	}
}

// Public is YAML without passwords. It has the empty conditions too, because clients of the API rely on these fields.
func (c *Config) Public() []byte {
	public := *c
	public.Upstreams = maps.Clone(c.Upstreams)
	for name, u := range c.Upstreams {
		hidden := *u
		hidden.Health.Active.hideSecrets()
		public.Upstreams[name] = &hidden
	}
	public.Listeners = maps.Clone(c.Listeners)
	for name, l := range c.Listeners {
		public.Listeners[name] = l.public()
	}
	if g := c.Gossip; g != nil {
		hidden := *g
		hidden.Announce = slices.Clone(g.Announce)
		for i := range hidden.Announce {
			hidden.Announce[i].Check.hideSecrets()
		}
		public.Gossip = &hidden
	}
	return printer{emptyConditions: true}.file(&public)
}

// public returns a copy of the listener without secrets.
func (l *Listener) public() *Listener {
	hidden := *l
	if l.TLS != nil && l.TLS.ACME != nil && l.TLS.ACME.ExternalAccount != nil {
		tls, acme, account := *l.TLS, *l.TLS.ACME, *l.TLS.ACME.ExternalAccount
		account.MACKey = "(hidden)"
		hidden.TLS, tls.ACME, acme.ExternalAccount = &tls, &acme, &account
	}
	hidden.RequestHeaders, hidden.Routes = publicHeaders(l.RequestHeaders), slices.Clone(l.Routes)
	for i, r := range l.Routes {
		hidden.Routes[i].RequestHeaders = publicHeaders(r.RequestHeaders)
	}
	return &hidden
}

// publicHeaders hides all literal values, because any header can carry a token.
func publicHeaders(headers map[string]string) map[string]string {
	public := maps.Clone(headers)
	for name, value := range headers {
		if rule, err := forwarded.ParseRule(name, value); err != nil || rule.MayBeSecret() {
			public[name] = "(hidden)"
		}
	}
	return public
}

// node returns v as it is written in a file.
func (p printer) node(v reflect.Value, tag reflect.StructTag) *yaml.Node {
	switch {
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
		if value.Kind() == reflect.Pointer && value.IsNil() || f.restricts() && empty(value) && !p.emptyConditions {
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
	if tag.Get("kind") == "auto" && v.Int() == Auto {
		return text("auto")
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
