package convert_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
)

func line(n int) convert.Place {
	return convert.Place{File: "conf/a.conf", Line: n, Word: "protect", Order: n}
}

// addServer adds a listener with an upstream of its own, and a risk for each line.
func addServer(d *convert.Draft, bind string, risks ...int) {
	d.Server(func() {
		l, u := configs.DefaultListener(), configs.DefaultUpstream()
		l.Bind, l.Upstream = []string{bind}, d.AddUpstream(convert.Place{}, "emqx", 1883, &u, nil)
		d.AddListener(&l, nil)
		for _, n := range risks {
			d.Looser(line(n), "everybody gets in")
		}
	})
}

func draft(t *testing.T, accept ...string) *convert.Draft {
	d, err := convert.NewDraft("conf/a.conf", convert.Options{Accept: accept})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAListenerIsLeftOutUnlessAllItsRisksAreAccepted(t *testing.T) {
	for accept, want := range map[string][]string{
		"":                       {"0.0.0.0:2", "0.0.0.0:3"},
		"a.conf:7":               {"0.0.0.0:3"},
		"a.conf:8 b.conf:7":      {"0.0.0.0:2", "0.0.0.0:3"},
		"conf/a.conf:7 a.conf:8": nil,
		"all":                    nil,
	} {
		d := draft(t, strings.Fields(accept)...)
		addServer(d, "0.0.0.0:1")
		addServer(d, "0.0.0.0:2", 7)
		addServer(d, "0.0.0.0:3", 7, 8)
		r := must.Value(d.Finish("a.conf", "nginx", ""))(t)
		if kept := 3 - len(want); !slices.Equal(r.LeftOut, want) || len(r.Config.Listeners) != kept || len(r.Config.Upstreams) != kept {
			t.Errorf("accepting %q leaves out %v, and keeps the upstreams %v", accept, r.LeftOut, slices.Collect(maps.Keys(r.Config.Upstreams)))
		}
		if len(r.Notes) != 2 || r.Notes[0].Severity != convert.Looser {
			t.Errorf("accepting %q gives the notes %v", accept, r.Notes)
		}
	}
}

func TestARiskOutsideOfServersLeavesOutEveryListener(t *testing.T) {
	d := draft(t)
	addServer(d, "0.0.0.0:1")
	d.Looser(line(1), "everybody gets in")
	r := must.Value(d.Finish("a.conf", "nginx", ""))(t)
	const want = "conf/a.conf:1: protect: looser than before: everybody gets in. " +
		"The listener is left out; to import it with this risk, add --accept-looser=a.conf:1"
	if r.YAML != nil || d.Empty() || len(r.LeftOut) != 1 || len(r.Notes) != 1 || r.Notes[0].String() != want {
		t.Errorf("%+v", r)
	}
}

func TestARiskOfAServerWithoutListenersIsInformation(t *testing.T) {
	d := draft(t)
	addServer(d, "0.0.0.0:1")
	d.Server(func() { d.Looser(line(1), "everybody gets in") })
	r := must.Value(d.Finish("a.conf", "nginx", ""))(t)
	if r.LeftOut != nil || len(r.Notes) != 1 || r.Notes[0].Severity != convert.Information {
		t.Errorf("%+v", r)
	}
}
