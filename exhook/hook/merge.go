package hook

import (
	"fmt"
	"slices"
)

// Answer is the response of a provider (hook server) to OnProviderLoaded: the hooks that it wants EMQX to call.
type Answer struct {
	Provider string // for warnings
	Specs    []Spec
}

// Warning describes a part of an Answer that has no effect in EMQX.
type Warning struct {
	Provider, Hook, Text string
}

// Merge combines the hook lists of several providers: it returns every registered hook with the topic filters of all providers.
// A provider without filters wants every topic, so the result has no filters either. As in EMQX, the first of two specs
// for one hook counts, and topics count for message hooks only. Unknown names are left out, because EMQX would refuse
// the whole response and run without any hook.
//
// The result does not depend on the order of its input: hooks have the order of the constants, and filters are sorted.
// Warnings have the order of the answers. The specs share no memory with the answers.
func Merge(v Version, answers []Answer) ([]Spec, []Warning) {
	var all [hookCount]registration
	var warnings []Warning
	for _, a := range answers {
		hooks, answerWarnings := registrations(v, a)
		warnings = append(warnings, answerWarnings...)
		for h := range hooks {
			all[h].add(hooks[h])
		}
	}
	var specs []Spec
	for h := range all {
		if all[h].registered {
			specs = append(specs, Spec{Hook(h).Name(v), all[h].sortedTopics()})
		}
	}
	return specs, warnings
}

// registration says whether a hook is registered, and for which topics.
type registration struct {
	registered, allTopics bool
	topics                []string
}

// registrations reads an answer as EMQX does, except that it skips unknown names.
func registrations(v Version, a Answer) (hooks [hookCount]registration, warnings []Warning) {
	warn := func(name, text string) { warnings = append(warnings, Warning{a.Provider, name, text}) }
	for _, s := range a.Specs {
		h, ok := Named(v, s.Name)
		switch {
		case !ok:
			warn(s.Name, unknownName(v, s.Name)+"; the hook is skipped, because EMQX would otherwise reject all hooks")
		case hooks[h].registered:
			warn(s.Name, "the hook is registered twice: only the first registration is used")
		case h.Topics():
			hooks[h] = registration{registered: true, allTopics: len(s.Topics) == 0, topics: s.Topics}
		default:
			hooks[h] = registration{registered: true, allTopics: true}
			if len(s.Topics) > 0 {
				warn(s.Name, "only message hooks take topics: the topics are ignored")
			}
		}
	}
	return hooks, warnings
}

func (r *registration) add(other registration) {
	r.registered = r.registered || other.registered
	r.allTopics = r.allTopics || other.allTopics
	r.topics = append(r.topics, other.topics...) // does not change an Answer, as r.topics starts as nil
}

func (r *registration) sortedTopics() []string {
	if r.allTopics {
		return nil
	}
	slices.Sort(r.topics)
	return slices.Compact(r.topics)
}

// unknownName explains a name that does not exist in a version.
func unknownName(v Version, name string) string {
	text := fmt.Sprintf("%s has no such hook", v)
	for other := V1; other <= V3; other++ {
		if h, ok := Named(other, name); ok && h.existsIn(v) {
			return fmt.Sprintf("%s: that version calls it %q", text, h.Name(v))
		}
	}
	if similar := suggest(name, []Version{v}); similar != "" {
		return fmt.Sprintf("%s: did you mean %q?", text, similar)
	}
	return text
}
