package portset

import (
	"testing"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func TestReservedPortsAreMergedInOrder(t *testing.T) {
	for _, c := range []struct {
		have string
		add  []int
		want string
	}{
		{"", []int{8884}, "8884"},
		{"8080,9100-9110\n", []int{9111, 1883, 8081}, "1883,8080-8081,9100-9111"},
		{"5-10,7-20,30", []int{20, 65535}, "5-20,30,65535"},
		{"garbage,,-,70000,9-8,5", nil, "5"},
	} {
		if got := Parse(c.have).With(c.add...).String(); got != c.want {
			t.Errorf("%q and %v: %s, want %s", c.have, c.add, got, c.want)
		}
	}
}

func FuzzPorts(f *testing.F) {
	f.Add("8080,9100-9110", 9111)
	testfuzz.Fuzz(f, func(t *testing.T, text string, port int) {
		port &= 0xffff
		s := Parse(text)
		with := s.With(port)
		if !with.Has(port) {
			t.Errorf("%s lacks %d", with, port)
		}
		if again := Parse(with.String()); again.String() != with.String() {
			t.Errorf("%s is read as %s", with, again)
		}
		if all := (Range{0, 65535}); with.Within(all) < s.Within(all) || with.Within(all) > s.Within(all)+1 {
			t.Errorf("%s with %d: %s", s, port, with)
		}
	})
}
