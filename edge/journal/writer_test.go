package journal

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestALogWithoutAReaderBlocksNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		l := newWriter(w)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); l.run(ctx) }()
		synctest.Wait()
		for i := range 3 * maxQueued {
			fmt.Fprintf(l, "line %d\n", i)
		}
		if l.lost.Load() == 0 {
			t.Error("no line was lost")
		}
		cancel()
		<-ended // though the reader is stuck
		go io.Copy(io.Discard, r)
		synctest.Wait()
		if n := len(l.lines); n > 0 {
			t.Errorf("%d lines are left", n)
		}
		w.Close()
	})
}

func TestLostLinesAreReportedInTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := newWriter(&out)
		l.running.Store(true) // queue without a writer
		for i := range maxQueued + 7 {
			fmt.Fprintf(l, "line %d\n", i)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		l.run(ctx)
		text := out.String()
		if n := strings.Count(text, "line "); n != maxQueued {
			t.Errorf("%d lines were written", n)
		}
		if !strings.Contains(text, "lines=7") {
			t.Error("the number of lost lines is not reported")
		}
	})
}

func TestAStuckReaderDelaysTheStartOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		l, began := newWriter(w), time.Now()
		for i := range 3 {
			fmt.Fprintf(l, "line %d\n", i)
		}
		if took := time.Since(began); took != flushTime {
			t.Errorf("the lines took %v, want %v", took, flushTime)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		go func() { l.run(ctx); w.Close() }()
		if got, _ := io.ReadAll(r); string(got) != "line 0\nline 1\nline 2\n" {
			t.Errorf("a late reader got %q", got)
		}
	})
}
