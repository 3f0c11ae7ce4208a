package configs

import (
	"reflect"

	"gopkg.in/yaml.v3"
)

// These functions return sections in which no key is written. Their values are the default tags of the fields.

// Default returns the top of a file, without listeners and upstreams.
func Default() Config { return defaults[Config]() }

// DefaultListener returns a listener without its required keys.
func DefaultListener() Listener { return defaults[Listener]() }

// DefaultRoute returns a route without conditions and upstream.
func DefaultRoute() Route { return defaults[Route]() }

// DefaultTLS returns the tls section of a listener without its certificates.
func DefaultTLS() TLS { return defaults[TLS]() }

// DefaultCertificate returns a certificate without its files.
func DefaultCertificate() Certificate { return defaults[Certificate]() }

// DefaultProxyProtocol returns the proxy_protocol section without the peers to trust.
func DefaultProxyProtocol() ProxyProtocol { return defaults[ProxyProtocol]() }

// DefaultUpstream returns an upstream without endpoints.
func DefaultUpstream() Upstream { return defaults[Upstream]() }

// DefaultUpstreamTLS returns the tls section of an upstream.
func DefaultUpstreamTLS() UpstreamTLS { return defaults[UpstreamTLS]() }

// DefaultEndpoint returns an endpoint without its address.
func DefaultEndpoint() Endpoint { return defaults[Endpoint]() }

// DefaultExHook returns an exhook section.
func DefaultExHook() ExHook { return defaults[ExHook]() }

// DefaultDNS returns a dns section without its name.
func DefaultDNS() DNS { return defaults[DNS]() }

// DefaultGossip returns a gossip section.
func DefaultGossip() Gossip { return defaults[Gossip]() }

// DefaultDocker returns a docker section.
func DefaultDocker() Docker { return defaults[Docker]() }

// DefaultAnnouncement returns an announcement without service and address.
func DefaultAnnouncement() Announcement { return defaults[Announcement]() }

func defaults[T any]() T { return defaultOf(reflect.TypeFor[T]()).Interface().(T) }

// defaultOf returns a value of that type in which no key is written.
func defaultOf(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	if t.Kind() == reflect.Struct && !isScalar(t) {
		setDefaults(v)
	}
	return v
}

// knownDefaults remembers what defaultOf returns, since a file may have thousands of sections of one type.
type knownDefaults map[reflect.Type]reflect.Value

// of returns a copy that the caller may change.
func (k knownDefaults) of(t reflect.Type) reflect.Value {
	known, is := k[t]
	if !is {
		known = defaultOf(t)
		k[t] = known
	}
	v := reflect.New(t).Elem()
	v.Set(known)
	return v
}

// setDefaults sets the fields of a section to their default tags. A field that is itself a section may have a tag too, such as
// "{keepalive: 30s}", which overrides that section's own defaults.
func setDefaults(v reflect.Value) {
	d := decoder{report: newReport("default tag"), defaults: knownDefaults{}}
	for _, f := range fieldsOf(v.Type()) {
		field := v.Field(f.index)
		if field.Kind() == reflect.Struct && !isScalar(field.Type()) {
			setDefaults(field)
		}
		text, tagged := f.tag.Lookup("default")
		if !tagged {
			continue
		}
		at := path{}.key(f.key)
		if isScalar(field.Type()) { // Skip the slow YAML parser, since a file may have thousands of endpoints.
			if err := d.read(text, field, f.tag, at); err != nil {
				d.errorf(at.text, "%v", err)
			}
			continue
		}
		var document yaml.Node
		if err := yaml.Unmarshal([]byte(text), &document); err != nil {
			panic(err) // as below
		}
		d.value(document.Content[0], field, f.tag, at)
	}
	if err := d.problems.Err(); err != nil {
		panic(err) // the tags are part of the program, and tested
	}
}
