package lists

import (
	"errors"

	"golang.org/x/sys/unix"
)

// isOpenForWriting reports whether a process is known to have the file open for writing: the kernel then refuses a read lease with EAGAIN
// (fcntl(2), "Leases"). Only the owner of the file and root can find out; for others the result is false.
func isOpenForWriting(file string) bool {
	fd, err := unix.Open(file, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd) // This releases the lease.
	var fs unix.Statfs_t
	if unix.Fstatfs(fd, &fs) != nil {
		return false
	}
	switch uint32(fs.Type) {
	case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC: // These also answer EAGAIN if their server has not delegated the file.
		return false
	}
	_, err = unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_RDLCK)
	return errors.Is(err, unix.EAGAIN)
}
