package hook

// Interest has the hooks that one provider (hook server) has registered, prepared for fast checks. It is immutable and safe for concurrent
// use. Nil and the zero value contain no hooks.
type Interest struct {
	filters [hookCount]*Filters // nil: the hook is not registered
}

// NewInterest interprets a provider's response to OnProviderLoaded in the same way as Merge.
func NewInterest(v Version, specs []Spec) *Interest {
	hooks, _ := registrations(v, Answer{Specs: specs})
	i := &Interest{}
	for h, r := range hooks {
		if r.registered {
			i.filters[h] = Compile(r.topics)
		}
	}
	return i
}

// Wants reports whether the provider registered a hook. The topic matters for message hooks only. The result is false
// for OnProviderLoaded and OnProviderUnloaded, which go to every provider. Wants does not allocate.
func (i *Interest) Wants(h Hook, topic []byte) bool {
	return i != nil && h < hookCount && i.filters[h] != nil && i.filters[h].Match(topic)
}
