package certs

import (
	"errors"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/filecache"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
	"github.com/mqedge/mqedge/internal/watch"
)

// scarceMemory refuses every reservation while it is true.
type scarceMemory bool

func (m *scarceMemory) KeepFree(_, _ int64) {}

func (m *scarceMemory) Reserve(int64) error {
	if *m {
		return errors.New("full")
	}
	return nil
}

func TestOnlyAChangedCRLNeedsMemory(t *testing.T) {
	authority, files, full := testcert.NewCA(t), newFolder(t), scarceMemory(false)
	crl := crlOf(t, authority, issue(t, authority, ca.Leaf{CommonName: "lost device", Client: true}))
	comments := slices.Repeat([]byte("# These lines make the file large.\n"), 20_000)
	o := Options{
		Certificates: []KeyPair{issue(t, authority, ca.Leaf{DNSNames: []string{"edge.example"}})}, ClientAuth: Require, Files: filecache.New(&full),
		ClientCAFile: files.put("ca.pem", authority.PEM()), ClientCRLFile: files.put("crl", slices.Concat(comments, crl)),
	}
	_, err := LoadCRLs(o.Files, o.ClientCRLFile, o.ClientCAFile)
	must.Succeed(t, err)
	full = true
	store := open(t, o, nil)

	files.put("crl", slices.Concat(comments, crl, crl))
	if err := store.reload(); !errors.Is(err, watch.ErrPostponed) || len(store.Status().CRLs) != 1 {
		t.Errorf("%v, %v", err, store.Status().CRLs)
	}
	full = false
	if err := store.reload(); err != nil || len(store.Status().CRLs) != 2 {
		t.Errorf("%v, %v", err, store.Status().CRLs)
	}
}
