package acme

import (
	"log/slog"
	"os"
	"strings"
	"testing"
)

func TestAnUnreadableFileKeepsTheCertificateAndIsReadAgain(t *testing.T) {
	o := Options{Names: []string{"mqtt.example.com"}, Directory: "https://ca.example/directory", StateDir: t.TempDir()}
	if err := os.MkdirAll(o.File(), 0o700); err != nil { // Even root cannot read a directory as a file.
		t.Fatal(err)
	}
	var log strings.Builder
	c := New(o, &Answers{}, nil, slog.New(slog.NewTextHandler(&log, nil)))
	inUse := &bundle{}
	c.current = inUse
	c.refresh()
	c.refresh()
	if attempts := strings.Count(log.String(), "certificate cannot be read"); attempts != 2 || c.bundle() != inUse {
		t.Errorf("%d attempts, and the certificate is %v", attempts, c.bundle())
	}
}
