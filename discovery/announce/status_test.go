package announce

import (
	"errors"
	"testing"
)

func TestTheStateOfAContainer(t *testing.T) {
	for want, c := range map[string]ContainerStatus{
		"announced": {Announced: 1, Wrong: true}, "waiting": {Reason: "it has stopped"}, "wrong": {Wrong: true},
	} {
		if got := c.State(); got != want {
			t.Errorf("%+v is %s, want %s", c, got, want)
		}
	}
}

func TestARecoveringEndpointHasItsNodeAndAReason(t *testing.T) {
	one := inFile("10.0.0.5:1883")
	one.Facts = map[string]string{FactNode: "node2"}
	a := announcing(t, one)
	e := a.entries[0]
	e.Check.Rise, e.Check.Fall = 2, 1
	for _, result := range []error{nil, nil, errors.New("refused"), nil} {
		a.recordCheck(e, result)
	}
	if s := a.Status().Announcements[0]; s.Node != "node2" || s.State != "down" || s.Reason == "" {
		t.Errorf("%+v", s)
	}
}
