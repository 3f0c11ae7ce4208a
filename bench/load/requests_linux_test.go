package load_test

import (
	"testing"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/site"
	"github.com/mqedge/mqedge/internal/test/testport"
)

func TestEachConnectionGetsThePage(t *testing.T) {
	s, err := site.Listen(testport.Reserve(t))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	clients, _, err := load.Connect(t.Context(), load.Options{Addr: s.Addrs()[0], Conns: 5, HTTP: true})
	if err != nil {
		t.Fatal(err)
	}
	defer clients.Close()
	if r := clients.Request(0); r.OK != 5 || len(r.Failed) != 0 || s.Stats().Connections != 5 {
		t.Errorf("%+v, and the site saw %+v; want 5 responses on 5 connections", r, s.Stats())
	}
	s.Close()
	if r := clients.Request(0); r.OK != 0 || len(r.Failed) == 0 {
		t.Errorf("%+v without the site", r)
	}
}
