package exhook

import (
	"maps"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// HookStatus is what is known of the calls of one hook.
type HookStatus struct {
	Name         string  `json:"name"`      // as in EMQX 5; "other" for calls that are none of a hook
	Providers    int     `json:"providers"` // that registered it
	Calls        uint64  `json:"calls"`
	Errors       uint64  `json:"errors"`        // calls that ended with another status than OK
	Seconds      float64 `json:"seconds"`       // that all of them took together
	Fallbacks    uint64  `json:"fallbacks"`     // calls that no provider answered in time
	EarlyQueued  uint64  `json:"early_queued"`  // notifications answered before their delivery
	EarlyDropped uint64  `json:"early_dropped"` // of those, never delivered
}

// hooks lists those that were called or that a provider registered, by name.
func (s *stats) hooks(providers []ProviderStatus) []HookStatus {
	byName := make(map[string]HookStatus)
	for i := range providers {
		for name := range providers[i].registered() {
			one := byName[name]
			one.Providers++
			byName[name] = one
		}
	}
	for h := range hook.Hook(hookSlots) {
		name := h.String()
		if h == hook.None {
			name = "other"
		}
		one := byName[name]
		one.Fallbacks, one.EarlyQueued, one.EarlyDropped = s.fallbacks[h].Load(), s.earlyQueued[h].Load(), s.earlyDropped[h].Load()
		for code := range s.calls[h] {
			if calls := s.calls[h][code].Load(); calls != nil {
				c := calls.read(name, codes.Code(code))
				one.Calls += c.Count
				one.Seconds += c.Seconds
				if c.Code != codes.OK {
					one.Errors += c.Count
				}
			}
		}
		if one != (HookStatus{}) {
			byName[name] = one
		}
	}
	all := make([]HookStatus, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		one := byName[name]
		one.Name = name
		all = append(all, one)
	}
	return all
}

// registered are the names in EMQX 5 of the hooks that the provider wants.
func (p *ProviderStatus) registered() map[string]bool {
	names := make(map[string]bool)
	for v, specs := range p.specs {
		for _, s := range specs {
			name := s.Name
			if h, known := hook.Named(hook.Version(v), name); known {
				name = h.String()
			}
			names[name] = true
		}
	}
	return names
}

// OtherCalls counts the calls that are not handled as hooks, which are all calls of an upstream without [Hooks].
type OtherCalls struct {
	Ended   uint64
	Expired uint64 // They ran out of time after they had waited in the queue.
}

// OtherCalls returns their counts.
func (s *Status) OtherCalls() OtherCalls {
	counts := OtherCalls{Expired: s.expiredOthers}
	for _, h := range s.Hooks {
		if h.Name == "other" {
			counts.Ended = h.Calls
		}
	}
	return counts
}
