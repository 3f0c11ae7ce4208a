package must

import (
	"io"
	"testing"
)

// recorder is a test that records why it would have ended.
type recorder struct {
	testing.TB
	fatal []any
}

func (r *recorder) Fatal(args ...any) { r.fatal = append(r.fatal, args...) }

func TestOnlyAnErrorEndsTheTest(t *testing.T) {
	r := &recorder{TB: t}
	Succeed(r, nil)
	if v := Value(7, nil)(r); v != 7 || r.fatal != nil {
		t.Errorf("without an error: value %d, ended with %v", v, r.fatal)
	}
	Succeed(r, io.EOF)
	Value(7, io.ErrClosedPipe)(r)
	if len(r.fatal) != 2 || r.fatal[0] != io.EOF || r.fatal[1] != io.ErrClosedPipe {
		t.Errorf("ended with %v, want both errors", r.fatal)
	}
}
