package lists

import (
	"os"
	"time"

	"github.com/mqedge/mqedge/configs/listfile"
)

// holdTime is how long the previous list stays in use while its file appears to be rewritten, as by "export > deny.txt".
const holdTime = 10 * time.Second

// version is the content of a file at one time. The zero value stands for no file.
type version[T any] struct {
	*listfile.Content[T]
	info os.FileInfo // nil if it is unknown
}

// signOfIncompleteness returns the sign that next may be only the beginning of what is being written to the file, or "" if there is none.
func signOfIncompleteness[T any](file string, inUse, next version[T]) string {
	switch {
	case inUse.Content == nil || inUse.Empty: // Empty means without values, so none can be lost.
		return ""
	case next.Size >= inUse.Size && inUse.Begins(file): // The file still starts with the content in use.
		return ""
	case next.Size == 0:
		return "the file is empty"
	case next.Empty && !next.HasComment: // A failed export can leave a line end or a byte order mark.
		return "the file is blank"
	case isOpenForWriting(file):
		return "a process has it open for writing"
	case next.Empty: // Comments alone are the way to empty a list at once.
		return ""
	}
	cutWithinLine := next.Size < inUse.Size && inUse.EndsLine && !next.EndsLine
	if cutWithinLine && (inUse.info == nil || os.SameFile(inUse.info, next.info)) { // A file that was replaced by a rename is complete.
		return "it has become shorter and ends within a line"
	}
	return ""
}

// hold is the time during which an unfinished file is not used. The zero value has not begun.
type hold struct {
	until time.Time
	size  int64 // The largest size that the file has had during the hold.
}

// continues reports whether a file of this size must still wait. A file that grows gets more time, because its writer is making progress.
func (h *hold) continues(now time.Time, size int64) bool {
	if h.until.IsZero() || size > h.size {
		h.until, h.size = now.Add(holdTime), size
	}
	return now.Before(h.until)
}
