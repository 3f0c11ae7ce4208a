package exhook

import (
	"maps"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// HookStatus has the call counts of one EMQX hook, such as client.authenticate, for the status API.
type HookStatus struct {
	Name         string  `json:"name"`      // The name in EMQX 5, or "other" for calls that are not hooks.
	Providers    int     `json:"providers"` // How many providers (hook servers) have registered the hook.
	Calls        uint64  `json:"calls"`
	Errors       uint64  `json:"errors"`        // Calls that ended with a status other than OK.
	Seconds      float64 `json:"seconds"`       // The total duration of all calls.
	Fallbacks    uint64  `json:"fallbacks"`     // Calls for which no provider gave a usable response.
	EarlyQueued  uint64  `json:"early_queued"`  // Calls that mqedge acknowledged at once (early_ack), and queued for delivery.
	EarlyDropped uint64  `json:"early_dropped"` // Calls that mqedge acknowledged at once, but dropped instead of delivering.
}

// hooks lists the hooks that were called or registered, sorted by name.
func (s *stats) hooks(providers []ProviderStatus) []HookStatus {
	byName := make(map[string]HookStatus)
	for i := range providers {
		for name := range providers[i].registered() {
			status := byName[name]
			status.Providers++
			byName[name] = status
		}
	}
	for h := range hook.Hook(maxHooks) {
		name := h.String()
		if h == hook.None {
			name = "other"
		}
		status := byName[name]
		status.Fallbacks = s.fallbacks[h].Load()
		status.EarlyQueued, status.EarlyDropped = s.notificationsQueued[h].Load(), s.notificationsDropped[h].Load()
		for code := range s.calls[h] {
			if calls := s.calls[h][code].Load(); calls != nil {
				c := calls.read(name, codes.Code(code))
				status.Calls += c.Count
				status.Seconds += c.Seconds
				if c.Code != codes.OK {
					status.Errors += c.Count
				}
			}
		}
		if status != (HookStatus{}) {
			byName[name] = status
		}
	}
	all := make([]HookStatus, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		status := byName[name]
		status.Name = name
		all = append(all, status)
	}
	return all
}

// registered returns the provider's hooks by their names in EMQX 5.
func (p *ProviderStatus) registered() map[string]bool {
	names := make(map[string]bool)
	for _, specs := range p.specs {
		for _, s := range specs {
			if h, known := hook.NamedInAnyVersion(s.Name); known {
				names[h.String()] = true
			}
		}
	}
	return names
}

// OtherCalls counts the gRPC calls that are not handled as hooks. In an upstream without [Hooks], that is every call.
type OtherCalls struct {
	Ended   uint64
	Expired uint64 // Calls that reached their deadline after they had been queued.
}

func (s *Status) OtherCalls() OtherCalls {
	counts := OtherCalls{Expired: s.expiredNonHooks}
	for _, h := range s.Hooks {
		if h.Name == "other" {
			counts.Ended = h.Calls
		}
	}
	return counts
}
