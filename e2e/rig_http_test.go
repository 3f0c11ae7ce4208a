package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/internal/test/must"
)

// startApplication runs a web application that answers with its name, and with the body of a request.
func startApplication(t testing.TB, name string) (addr string) {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The first read sends 100 Continue, if the client expects it. A handler that writes before that gets no body.
		body := bufio.NewReader(r.Body)
		body.Peek(1)
		io.WriteString(w, name+" ")
		io.Copy(w, body)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// browse sends a request, and returns the status and the body of the answer.
func browse(t testing.TB, c *http.Client, method, url, host, body string) (int, string) {
	t.Helper()
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	must.Succeed(t, err)
	r.Host = host
	answer, err := c.Do(r)
	must.Succeed(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	must.Succeed(t, err)
	return answer.StatusCode, string(text)
}

// raw is a codec for encoded messages.
type raw struct{}

func (raw) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }

func (raw) Unmarshal(b []byte, v any) error {
	*v.(*[]byte) = append([]byte{}, b...)
	return nil
}

func (raw) Name() string { return "proto" }

// startService runs a gRPC server for any service. It returns each message with its name in front, the metadata x-ask and what it is told of the client as headers,
// and the number of messages in the trailers. The method Fail fails.
func startService(t testing.TB, name string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	s := grpc.NewServer(grpc.ForceServerCodec(raw{}), grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		path, _ := grpc.MethodFromServerStream(stream)
		md, _ := metadata.FromIncomingContext(stream.Context())
		if err := stream.SetHeader(metadata.Pairs("x-answer", strings.Join(md.Get("x-ask"), ","), "bytes-bin", "\x00\xff", "x-told", strings.Join(slices.Concat(md.Get("x-forwarded-for"), md.Get("x-real-ip")), " | "))); err != nil {
			return err
		}
		n := 0
		defer func() { stream.SetTrailer(metadata.Pairs("x-count", fmt.Sprint(n))) }()
		for ; ; n++ {
			var message []byte
			switch err := stream.RecvMsg(&message); {
			case errors.Is(err, io.EOF):
				return nil
			case err != nil:
				return err
			}
			if strings.HasSuffix(path, "/Fail") {
				return status.Error(codes.FailedPrecondition, "not today: 不")
			}
			answer := append([]byte(name+" "), message...)
			if err := stream.SendMsg(&answer); err != nil {
				return err
			}
		}
	}))
	served := make(chan struct{})
	go func() {
		defer close(served)
		s.Serve(l) // until Stop
	}()
	t.Cleanup(func() {
		s.Stop()
		<-served
	})
	return l.Addr().String()
}

// whoServes makes a call to a server of startService. It returns the name of the server or the status, and what the server was told
// about the client.
func whoServes(t testing.TB, c *grpc.ClientConn, method string, fields ...string) (who, told string) {
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(t.Context(), fields...), patience())
	defer cancel()
	var header metadata.MD
	in, out := []byte{}, []byte(nil)
	if err := c.Invoke(ctx, method, &in, &out, grpc.Header(&header)); err != nil {
		return status.Code(err).String(), ""
	}
	return strings.TrimSpace(string(out)), header.Get("x-told")[0]
}

// awaitServedBy repeats a call until whoServes returns want. An upstream takes a moment to connect to its endpoint.
func awaitServedBy(t *testing.T, c *grpc.ClientConn, method, want string) {
	t.Helper()
	eventually(t, func() string {
		if got, _ := whoServes(t, c, method); got != want {
			return fmt.Sprintf("%s: %s, want %s", method, got, want)
		}
		return ""
	})
}
