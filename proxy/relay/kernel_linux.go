package relay

import "golang.org/x/sys/unix"

// kernel abstracts the system calls that an event loop makes for every relayed connection. No test host can open two million sockets, so
// the simulation in scale_linux_test.go replaces it with a fake.
type kernel interface {
	control(epoll, op, fd int, ev unix.EpollEvent) error
	read(fd int, b []byte) (int, error)
	writeSome(fd int, b []byte, flags uintptr) (int, error)
	tcpInfo(fd int) (unix.TCPInfo, error)
	shutdown(fd int)
	close(fd int)
}

// hostKernel makes the real system calls.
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
