package lists

import (
	"bytes"
	"os"
	"time"
)

// holdTime is how long the previous list stays in use while its file appears to be rewritten, as by "export > deny.txt".
const holdTime = 10 * time.Second

// version is the content of a file at one time.
type version struct {
	data  []byte
	info  os.FileInfo // nil if it is unknown
	empty bool        // It is valid and has no values.
}

// unfinished returns the sign that next may be only the beginning of what is being written to the file, or "" if there is none.
func unfinished(file string, inUse, next version) string {
	switch {
	case inUse.empty || bytes.HasPrefix(next.data, inUse.data): // No value can be lost.
		return ""
	case len(next.data) == 0:
		return "the file is empty"
	case next.empty && !bytes.ContainsAny(next.data, "#;["): // A failed export can leave a line end or a byte order mark.
		return "the file is blank"
	case isOpenForWriting(file):
		return "a process has it open for writing"
	case next.empty: // Comments alone are the way to empty a list at once.
		return ""
	case len(next.data) < len(inUse.data) && endsLine(inUse.data) && !endsLine(next.data) && (inUse.info == nil || os.SameFile(inUse.info, next.info)):
		return "it has become shorter and ends within a line"
	}
	return ""
}

// endsLine reports whether text in UTF-8 or UTF-16 ends with a line end.
func endsLine(data []byte) bool {
	data = bytes.TrimSuffix(data, []byte{0})
	return bytes.HasSuffix(data, []byte("\n")) || bytes.HasSuffix(data, []byte("\r"))
}

// hold is the time during which an unfinished file is not used. The zero value has not begun.
type hold struct {
	until time.Time
	size  int // The largest size that the file has had during the hold.
}

// continues reports whether a file of this size must still wait. A file that grows gets more time, because its writer is making progress.
func (h *hold) continues(now time.Time, size int) bool {
	if h.until.IsZero() || size > h.size {
		h.until, h.size = now.Add(holdTime), size
	}
	return now.Before(h.until)
}
