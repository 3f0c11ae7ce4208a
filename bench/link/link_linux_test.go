package link_test

import (
	"errors"
	"net"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/bench/link"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The test uses UDP, because TCP would repeat packets on a busy host.
func TestPacketsAreDelayedAndCountedWithTheirHeaders(t *testing.T) {
	testneed.Feature(t, "tun", func() error { return unix.Access("/dev/net/tun", unix.R_OK|unix.W_OK) })
	testneed.Feature(t, "namespaces", func() error { return link.Run(func(*link.Link) error { return nil }) })
	const ipHeader, udpHeader = 20, 8
	must.Succeed(t, link.Run(func(l *link.Link) error {
		for _, c := range []struct {
			to   string
			size int
			want link.Traffic
		}{
			{link.Far, 1472, link.Traffic{Packets: 1, Bytes: 1500}},
			{link.Far, 1473, link.Traffic{Packets: 2, Bytes: 1473 + udpHeader + 2*ipHeader}},
			{"127.0.0.1", 100, link.Traffic{}},
		} {
			began := time.Now()
			if err := sendToSelf(c.to, c.size); err != nil {
				return err
			}
			if took := time.Since(began); c.to == link.Far && took < link.RoundTrip/2 {
				t.Errorf("%d bytes arrived after only %s", c.size, took)
			}
			if got, err := l.Settle(t.Context()); err != nil || got != c.want {
				t.Errorf("%d bytes to %s: %+v, %v; want %+v", c.size, c.to, got, err, c.want)
			}
		}
		return nil
	}))
}

func sendToSelf(ip string, size int) error {
	const port = 1883 // Every port is free in a new namespace.
	c, err := net.ListenUDP("udp4", &net.UDPAddr{Port: port})
	if err != nil {
		return err
	}
	defer c.Close()
	data := make([]byte, size)
	_, err = c.WriteToUDP(data, &net.UDPAddr{IP: net.ParseIP(ip), Port: port})
	if err := errors.Join(err, c.SetDeadline(time.Now().Add(time.Minute))); err != nil {
		return err
	}
	_, err = c.Read(data)
	return err
}
