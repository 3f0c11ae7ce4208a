package admin

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/mqedge/mqedge/discovery/gossip"
)

func (p *process) Forget(member string) (Forgetting, error) {
	return Forgetting{}, map[string]error{"unknown": gossip.ErrUnknownMember, "alive": errors.New("it is alive")}[member]
}

func TestForgetTellsAnUnknownMemberFromALiveOne(t *testing.T) {
	s := New(Options{Control: &process{}})
	for member, want := range map[string]int{"dead": http.StatusOK, "unknown": http.StatusNotFound, "alive": http.StatusConflict} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil)
		r.SetPathValue("member", member)
		if s.forget(w, r); w.Code != want {
			t.Errorf("the status for the %s member is %d, want %d", member, w.Code, want)
		}
	}
}
