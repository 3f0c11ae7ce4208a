package link

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

const (
	// A server listens on Near, and its clients connect to the same port of Far.
	Near = "192.0.2.1"
	Far  = "192.0.2.2"

	// RoundTrip is about that of a good cellular network.
	RoundTrip = 50 * time.Millisecond

	mtu         = 1500 // This is the default of a TUN device.
	maxInFlight = 256  // Further packets wait in the kernel.

	// silence is longer than the longest delay of an ACK, which is 200 ms.
	silence = 200*time.Millisecond + RoundTrip
)

// Traffic is the sum of both directions. The bytes include the headers of IP and TCP.
type Traffic struct{ Packets, Bytes int }

// Link returns each packet for Far to the kernel, as a packet from Far.
type Link struct {
	tun *os.File

	mu      sync.Mutex
	traffic Traffic
}

type packet struct {
	data []byte
	due  time.Time
}

// Run calls work in a new network namespace that has only loopback and the link, so the host's network is not changed. The namespace has
// the sockets and processes that work creates on its own goroutine.
func Run(work func(*Link) error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // It is never unlocked, so that no other goroutine gets into the namespace.
		done <- runOnThread(work)
	}()
	return <-done
}

func runOnThread(work func(*Link) error) error {
	tun, err := enterNamespace()
	if err != nil {
		return fmt.Errorf("the link needs root and %s: %w", tunPath, err)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer tun.Close()
	l, inFlight := &Link{tun: tun}, make(chan packet, maxInFlight)
	wg.Go(func() { l.receive(inFlight) })
	wg.Go(func() { l.deliver(inFlight) })
	return work(l)
}

// Settle waits until the link is silent, so that the ACKs and resets after a close count. It returns the traffic since the previous call.
func (l *Link) Settle(ctx context.Context) (Traffic, error) {
	sum := l.take()
	for beat.Sleep(ctx, silence) {
		more := l.take()
		if more.Packets == 0 {
			return sum, nil
		}
		sum.Packets += more.Packets
		sum.Bytes += more.Bytes
	}
	return sum, ctx.Err()
}

func (l *Link) take() (taken Traffic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken, l.traffic = l.traffic, Traffic{}
	return taken
}

func (l *Link) receive(inFlight chan<- packet) {
	defer close(inFlight)
	for {
		data := make([]byte, mtu)
		n, err := l.tun.Read(data)
		if err != nil {
			return
		}
		if isIPv4 := data[0]>>4 == 4; !isIPv4 { // The kernel looks for IPv6 routers on a new interface.
			continue
		}
		l.mu.Lock()
		l.traffic.Packets++
		l.traffic.Bytes += n
		l.mu.Unlock()
		inFlight <- packet{data[:n], time.Now().Add(RoundTrip / 2)}
	}
}

func (l *Link) deliver(inFlight <-chan packet) {
	for p := range inFlight {
		// The checksums stay valid, because they do not depend on the order of the addresses.
		source, destination := (*[4]byte)(p.data[12:]), (*[4]byte)(p.data[16:])
		*source, *destination = *destination, *source
		time.Sleep(time.Until(p.due))
		_, _ = l.tun.Write(p.data) // Packets can still be in flight when the link is closed.
	}
}
