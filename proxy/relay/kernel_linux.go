package relay

import "golang.org/x/sys/unix"

// kernel has the system calls that a loop makes for every pair in its life. No test host can open two million sockets, so the
// simulation in scale_linux_test.go puts a model in its place.
type kernel interface {
	control(epoll, op, fd int, ev unix.EpollEvent) error
	read(fd int, b []byte) (int, error)
	writeSome(fd int, b []byte, flags uintptr) (int, error)
	tcpInfo(fd int) (unix.TCPInfo, error)
	shutdown(fd int)
	close(fd int)
}

// hostKernel is the real one.
type hostKernel struct{}

func (hostKernel) control(epoll, op, fd int, ev unix.EpollEvent) error {
	return unix.EpollCtl(epoll, op, fd, &ev)
}

func (hostKernel) writeSome(fd int, b []byte, flags uintptr) (int, error) {
	return writeSome(fd, b, flags)
}

func (hostKernel) read(fd int, b []byte) (int, error)   { return rawRead(fd, b) }
func (hostKernel) tcpInfo(fd int) (unix.TCPInfo, error) { return rawTCPInfo(fd) }
func (hostKernel) shutdown(fd int)                      { rawShutdown(fd) }
func (hostKernel) close(fd int)                         { rawClose(fd) }
