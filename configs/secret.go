package configs

import (
	"maps"
	"reflect"

	"gopkg.in/yaml.v3"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// hidden is shown in place of a secret.
const hidden = "(hidden)"

func isSecret(tag reflect.StructTag) bool { return tag.Get("kind") == "secret" }

// withoutSecret returns what others may see of a field that is tagged as a secret.
func withoutSecret(v reflect.Value) reflect.Value {
	if v.IsZero() {
		return v
	}
	if headers, ok := reflect.TypeAssert[map[string]string](v); ok {
		return reflect.ValueOf(publicHeaders(headers))
	}
	return reflect.ValueOf(hidden)
}

// publicHeaders hides all literal values, because any header can carry a token.
func publicHeaders(headers map[string]string) map[string]string {
	public := maps.Clone(headers)
	for name, value := range headers {
		if rule, err := forwarded.ParseRule(name, value); err != nil || rule.MayBeSecret() {
			public[name] = hidden
		}
	}
	return public
}

// mayFollowComma reports whether an entry may be the rest of the previous value. In braces, YAML ends an unquoted value at a comma.
func mayFollowComma(e entry, mapping *yaml.Node) bool {
	return mapping.Style&yaml.FlowStyle != 0 && isNull(e.value)
}

// splitSecret reports such an entry without its text, because the status shows the mistakes of a failed reload to everybody.
func (d *decoder) splitSecret(e entry, section path) {
	d.add(position{e.key.Line, e.key.Column}, section.text, "a key has no value: if it is a part of the value before the comma, quote that value", false)
}
