package acme

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// idle returns a certificate that does something only when the test calls turn.
func idle(t *testing.T, o Options) *Certificate {
	return New(o, &Answers{}, alone{}, slog.New(slog.NewTextHandler(t.Output(), nil)))
}

func (c *Certificate) wantSerial(t *testing.T, want int64) {
	t.Helper()
	c.refresh()
	if b := c.bundle(); b == nil || b.leaf.SerialNumber.Int64() != want {
		t.Fatalf("certificate %d is not in use: %+v", want, c.Status())
	}
}

// requestReplacement touches the file. It sets the time itself, because the clock of a file system is coarse.
func requestReplacement(t *testing.T, o Options, at time.Time) {
	file := filepath.Join(o.StateDir, replaceFile)
	must.Succeed(t, os.WriteFile(file, nil, 0o600))
	must.Succeed(t, os.Chtimes(file, at, at))
}

func TestReplacesIsSentOnlyToACAWithRenewalInformation(t *testing.T) {
	for _, offered := range []bool{false, true} {
		ca, o := startFakeCA(t, behaviour{renewalInfo: offered})
		c := idle(t, o)
		c.renew(t.Context(), nil)
		c.renew(t.Context(), c.bundle())
		if orders := ca.orders(); len(orders) != 2 || orders[0] != "" || (orders[1] != "") != offered {
			t.Errorf("renewal information %v: the orders replace %q", offered, orders)
		}
	}
}

func TestTheNewestCertificateWinsAlthoughItExpiresFirst(t *testing.T) {
	_, o := startFakeCA(t, behaviour{renewalInfo: true})
	c := idle(t, o)
	c.step(t.Context())
	first, _ := c.Data()
	c.step(t.Context())
	second, _ := c.Data()

	restarted := idle(t, o)
	must.Succeed(t, restarted.Accept(first))
	restarted.wantSerial(t, 2)

	o.StateDir = t.TempDir()
	other := idle(t, o)
	for _, data := range [][]byte{first, second, first} {
		must.Succeed(t, other.Accept(data))
	}
	other.wantSerial(t, 2)
}

func TestARenewalIsNewerThanACertificateFromAnEdgeWhoseClockIsAhead(t *testing.T) {
	_, o := startFakeCA(t, behaviour{})
	ahead := &bundle{ordered: time.Now().Add(time.Hour)}
	if at := idle(t, o).orderTime(ahead); !at.After(ahead.ordered) {
		t.Errorf("the renewal has the time %v", at)
	}
}

func TestAnOperatorReplacesTheKeyOnce(t *testing.T) {
	ca, o := startFakeCA(t, behaviour{})
	c := idle(t, o)
	c.step(t.Context())
	stolen := c.bundle()

	requestReplacement(t, o, time.Now().Add(time.Hour))
	c.step(t.Context())
	c.wantSerial(t, 1)

	requestReplacement(t, o, time.Now())
	if data, _ := c.Data(); data != nil {
		t.Error("the stolen key is still given to other edges")
	}
	c = idle(t, o) // The request lasts through a restart.
	c.step(t.Context())
	must.Succeed(t, c.Accept(stolen.data))
	c.wantSerial(t, 2)
	if bytes.Equal(c.bundle().leaf.RawSubjectPublicKeyInfo, stolen.leaf.RawSubjectPublicKeyInfo) {
		t.Error("the key is the same")
	}
	c.step(t.Context())
	if s := c.Status(); len(ca.orders()) != 2 || time.Until(s.RenewAt) < 24*time.Hour {
		t.Errorf("%d orders: %+v", len(ca.orders()), s)
	}
}

func TestADeletedCertificateDoesNotComeBackFromAnotherEdge(t *testing.T) {
	_, o := startFakeCA(t, behaviour{})
	c := idle(t, o)
	c.step(t.Context())
	stolen, _ := c.Data()
	must.Succeed(t, os.RemoveAll(o.StateDir))
	must.Succeed(t, c.Accept(stolen))
	c.step(t.Context())
	c.wantSerial(t, 2)
}
