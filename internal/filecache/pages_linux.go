package filecache

import (
	"os"

	"golang.org/x/sys/unix"
)

// dropPages removes a large file from the page cache. Pages that were read twice are active, and would count as memory in use.
func dropPages(f *os.File) {
	if info, err := f.Stat(); err == nil && info.Size() > smallChange {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // It is only advice.
	}
}
