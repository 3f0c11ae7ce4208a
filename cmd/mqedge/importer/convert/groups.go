package convert

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// applyGroups imports a list of key exchange groups.
func (d *Draft) applyGroups(s Setting, t *configs.TLS) {
	known := map[string]string{
		"x25519": "x25519", "prime256v1": "secp256r1", "secp256r1": "secp256r1", "p-256": "secp256r1",
		"secp384r1": "secp384r1", "p-384": "secp384r1", "secp521r1": "secp521r1", "p-521": "secp521r1",
		"x25519mlkem768": "X25519MLKEM768", "secp256r1mlkem768": "SecP256r1MLKEM768", "secp384r1mlkem1024": "SecP384r1MLKEM1024",
	}
	var lacking []string
	for name := range strings.FieldsFuncSeq(s.Text, func(r rune) bool { return r == ':' || r == '/' }) {
		switch curve := known[strings.ToLower(strings.TrimLeft(name, "?*"))]; { // The marks say that a group is optional or preferred.
		case name == "auto" || name == "DEFAULT":
			t.Curves = nil
			return
		case curve == "":
			lacking = append(lacking, Quote(name))
		case !slices.Contains(t.Curves, curve):
			t.Curves = append(t.Curves, curve)
		}
	}
	if lacking != nil {
		d.Stricter(s.At, "mqedge does not support %s, so devices that support no other group are refused", strings.Join(lacking, ", "))
	}
	if t.Curves == nil {
		d.Looser(s.At, "mqedge supports none of these groups, so it accepts its default ones")
	}
}

// orderGroups puts the imported groups into the order that mqedge is to follow in TLS 1.2, and notes which devices get another group than
// before.
func (d *Draft) orderGroups(o OpenSSL, t *configs.TLS) {
	classical := slices.DeleteFunc(slices.Clone(t.Curves), isPostQuantum)
	if len(classical) == 0 {
		return
	}
	if allowsTLS13(t) {
		d.noteTLS13Groups(o.Groups.At, t.Curves, classical)
	}
	if o.ClientOrder && len(classical) > 1 && t.MinVersion != "1.3" {
		// The old proxy ignored the order, so a list that begins with P-521 must not move all devices to that curve.
		slices.SortStableFunc(t.Curves, inOrder("x25519", "secp256r1", "secp384r1", "secp521r1"))
		d.Detail(o.Groups.At, "in TLS 1.2, mqedge chooses the group by the order of tls.curves instead of the device's order, "+
			"so the cheapest curve is listed first")
	}
}

// noteTLS13Groups notes where the fixed order of crypto/tls gives a device another group than OpenSSL did. Both accept a classical key
// share that the device has sent. If none fits, OpenSSL asks for the first group of its list, whichever order it follows in TLS 1.2.
func (d *Draft) noteTLS13Groups(at Place, all, classical []string) {
	if i := slices.IndexFunc(all, isPostQuantum); i > 0 {
		d.Note(at, "in TLS 1.3, mqedge prefers a post-quantum group wherever it is listed, so devices that support %s may get it instead of %s",
			all[i], all[0])
	}
	usualShares := []string{"x25519", "secp256r1"}
	unlisted := slices.DeleteFunc(usualShares, func(group string) bool { return slices.Contains(all, group) })
	before, now := classical[0], slices.MinFunc(classical, inOrder("secp384r1", "secp521r1", "x25519", "secp256r1"))
	if len(unlisted) > 0 && now != before {
		d.Note(at, "in TLS 1.3, mqedge cannot follow the order of the groups, so a device that first proposes %s gets %s instead of %s: "+
			"to let it keep its proposal and save a round trip, add that group to tls.curves", strings.Join(unlisted, " or "), now, before)
	}
}

// inOrder returns a function that compares groups by their position in order. Other groups come first.
func inOrder(order ...string) func(a, b string) int {
	return func(a, b string) int { return slices.Index(order, a) - slices.Index(order, b) }
}

func isPostQuantum(group string) bool { return strings.Contains(group, "MLKEM") }
