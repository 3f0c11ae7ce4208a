package atomicfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// isOpenForWriting reports whether a process of this host may have f open for writing. Linux then refuses a read lease; see fcntl(2). A
// granted lease ends when f is closed.
func isOpenForWriting(f *os.File) bool {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	unsupported := errors.Is(err, unix.EINVAL)
	return err != nil && !unsupported
}
