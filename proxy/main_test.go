package proxy

import (
	"context"
	"errors"
	"flag"
	"io"
	"net"
	"os"
	"runtime"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/test/testselect"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Tests with sockets run in parallel, unless they start a program, or count what belongs to the whole process, such as allocations,
// goroutines or files.
func TestMain(m *testing.M) {
	flag.Set("test.parallel", "16") // The tests mostly wait, so one for each core is too few. The command line overrides this.
	runtime.GOMAXPROCS(16)          // An event loop keeps its processor while it waits, and many tests have their own loops.
	// After it has cut off an upload, net/http sleeps for longer than goleak waits, and then ends.
	goleak.VerifyTestMain(testselect.Of(relayed{m}), goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
}

// carrier relays for all tests, as one does for all listeners of a process.
var carrier, carrierErr = relay.New(relay.RelayOptions{Loops: 1})

// relayed runs the tests while the carrier works.
type relayed struct{ *testing.M }

func (r relayed) Run() int {
	if carrierErr != nil {
		panic(carrierErr)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); carrier.Run(ctx) }()
	code := r.M.Run()
	cancel()
	<-ended
	return code
}

// testTimeout is how long a test waits for something that must happen.
const testTimeout = 30 * time.Second

// brief is a timeout that a test waits for, and within which another step must succeed even on a busy host.
const brief = 3 * time.Second

func send(t testing.TB, c net.Conn, b []byte) {
	t.Helper()
	if _, err := c.Write(b); err != nil {
		t.Fatalf("write: %v", err)
	}
}

// sendEach writes the bytes one by one, in a segment each, until all are
// written or the other side has had enough.
func sendEach(c net.Conn, b []byte) {
	for i := range b {
		if _, err := c.Write(b[i : i+1]); err != nil {
			return
		}
	}
}

func receive(t testing.TB, c io.Reader, n int) []byte {
	t.Helper()
	b := make([]byte, n)
	if got, err := io.ReadFull(c, b); err != nil {
		t.Fatalf("got %q, want %d bytes: %v", b[:got], n, err)
	}
	return b
}

func receiveText(t testing.TB, c io.Reader, want string) {
	t.Helper()
	if got := receive(t, c, len(want)); string(got) != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

// receiveEnd returns what still came before the connection ended, in whatever way.
func receiveEnd(t testing.TB, c net.Conn) []byte {
	t.Helper()
	b, err := io.ReadAll(c)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection was not closed")
	}
	return b
}

// hangUp closes a client, and its endpoint once that has seen the end. Otherwise the listener would wait for the endpoint.
func hangUp(t testing.TB, client, endpoint net.Conn) {
	t.Helper()
	client.Close()
	receiveEnd(t, endpoint)
	endpoint.Close()
}

// broker answers CONNECT and is an echo from then on.
func broker(c *net.TCPConn) {
	if _, _, err := mqtt.ReadConnect(c, nil, 1<<16); err == nil {
		c.Write(connack)
		echo(c)
	}
}

// echo gives back what it gets, and the end of the stream too.
func echo(c *net.TCPConn) {
	io.Copy(c, c)
	c.CloseWrite()
}
