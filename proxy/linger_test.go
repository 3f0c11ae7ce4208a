package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/reason"
)

// dialUploader connects a client, and returns the size of a body that it cannot leave in the buffers of the kernel. At full size the body
// exceeds all of them. Otherwise the client's own buffer is small, and the receiver's grows only while it reads.
func (r *rig) dialUploader(t *testing.T) (c *net.TCPConn, bodySize int) {
	t.Helper()
	c = r.dial(t)
	if testneed.Long() {
		return c, 32 << 20
	}
	must.Succeed(t, c.SetWriteBuffer(128<<10))
	return c, 2 << 20
}

// uploadThenRead sends a body, and only then reads the status.
func uploadThenRead(t *testing.T, c net.Conn, fields string, bodySize int, chunked bool) int {
	t.Helper()
	const size = 64 << 10
	pieces := bodySize / size
	piece, length, end := strings.Repeat("x", size), fmt.Sprint("Content-Length: ", pieces*size), ""
	if chunked {
		piece, length, end = fmt.Sprintf("%x\r\n%s\r\n", size, piece), "Transfer-Encoding: chunked", "0\r\n\r\n"
	}
	send(t, c, []byte("POST /upload HTTP/1.1\r\n"+fields+length+"\r\n\r\n"))
	for range pieces {
		must.Value(io.WriteString(c, piece))(t)
	}
	must.Value(io.WriteString(c, end))(t)
	response := must.Value(http.ReadResponse(bufio.NewReader(c), nil))(t)
	defer response.Body.Close()
	must.Value(io.ReadAll(response.Body))(t)
	return response.StatusCode
}

// refusingAtOnce is an application that responds to the head of a request. It closes the connection with the body unread, or discards that.
func refusingAtOnce(t *testing.T, discards bool) string {
	return application(t, func(w http.ResponseWriter, _ *http.Request) {
		c, _, _ := http.NewResponseController(w).Hijack()
		defer c.Close()
		io.WriteString(c, "HTTP/1.1 413 Content Too Large\r\nContent-Length: 2\r\n\r\nno")
		if discards {
			io.Copy(io.Discard, c)
		}
	})
}

func TestLongSoakAClientThatReadsAfterItsUploadGetsAnEarlyResponse(t *testing.T) {
	t.Parallel()
	const host = "Host: app\r\n"
	for name, c := range map[string]struct {
		fields   string
		discards bool
		change   func(*Settings)
		want     int
	}{
		"of an application that reads on": {host, true, nil, 413},
		"of an application that closes":   {host, false, nil, 413},
		"of mqedge":                       {host, true, func(s *Settings) { s.RedirectHTTPS = true }, 308},
		"of net/http":                     {"", true, nil, 400},
		"over a limit":                    {host, true, func(s *Settings) { s.MaxConnections, s.IdleTimeout = 1, time.Hour }, 503},
	} {
		t.Run(name, func(t *testing.T) {
			eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
				for _, chunked := range []bool{false, true} {
					// Each upload has its own listener, because the application responds only once on a connection.
					s := settings(HTTP)
					if secure(s); c.change != nil {
						c.change(s)
					}
					r := newWebRig(t, s, refusingAtOnce(t, c.discards))
					if s.MaxConnections == 1 {
						holder := enter(r.dial(t)) // It must be served, because a silent connection yields its place after some seconds.
						send(t, holder, []byte("GET / HTTP/1.1\r\n"+host+"\r\n"))
						receive(t, holder, 1)
					}
					raw, bodySize := r.dialUploader(t)
					client := enter(raw)
					if got := uploadThenRead(t, client, c.fields, bodySize, chunked); got != c.want {
						t.Errorf("chunked %v: the status is %d, want %d", chunked, got, c.want)
					}
					client.Close()
				}
			})
		})
	}
}

func TestAnUploadThatStopsAfterItsResponseIsClosed(t *testing.T) {
	t.Parallel()
	s := settings(HTTP)
	s.IdleTimeout = 2 * brief
	r := newWebRig(t, s, refusingAtOnce(t, true))
	client := r.dial(t)
	send(t, client, []byte("POST / HTTP/1.1\r\nHost: app\r\nContent-Length: 1000\r\n\r\nthe beginning"))
	receiveEnd(t, client)
	testwait.Until(t, "the connection has ended", func() bool { return r.Stats().Active == 0 })
}

// A slow client begins a request before it has read GOAWAY. After a reset its write would fail, and it would not repeat the request.
func TestAnHTTP2ClientMayStillSendAfterAGracefulClose(t *testing.T) {
	t.Parallel()
	r := newWebRig(t, settingsForHTTP2(t), application(t, func(http.ResponseWriter, *http.Request) {}))
	raw, lateSize := r.dialUploader(t)
	config := clientTLS(t)
	config.NextProtos = []string{"h2"}
	client := tlsClient(t, raw, config)
	send(t, client, []byte(http2Preface))
	frames := http2.NewFramer(client, client)
	must.Succeed(t, frames.WriteSettings())
	writeRequest(t, frames, "GET", "/")
	r.lines(t, 1)
	r.closeEach(reason.Shutdown, 0)
	sawGoAway := false
	for f, err := frames.ReadFrame(); err == nil; f, err = frames.ReadFrame() {
		sawGoAway = sawGoAway || f.Header().Type == http2.FrameGoAway
	}
	if _, err := client.Write(make([]byte, lateSize)); err != nil || !sawGoAway {
		t.Errorf("GOAWAY %v, late write %v; want GOAWAY and no error", sawGoAway, err)
	}
	client.Close()
}
