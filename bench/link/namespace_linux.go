package link

import (
	"errors"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

const (
	tunPath = "/dev/net/tun"
	tunName = "link"
)

// enterNamespace moves the thread into a new network namespace, and returns the TUN device that gets its packets for Far.
func enterNamespace() (*os.File, error) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return nil, os.NewSyscallError("unshare", err)
	}
	control, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	defer unix.Close(control)
	tun, err := unix.Open(tunPath, unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, os.NewSyscallError("open", err)
	}
	err = errors.Join(
		setFlags(tun, unix.TUNSETIFF, tunName, unix.IFF_TUN|unix.IFF_NO_PI),
		setAddress(control, unix.SIOCSIFADDR, Near),
		setAddress(control, unix.SIOCSIFDSTADDR, Far),
		setFlags(control, unix.SIOCSIFFLAGS, tunName, unix.IFF_UP),
		setFlags(control, unix.SIOCSIFFLAGS, "lo", unix.IFF_UP),
	)
	if err != nil {
		unix.Close(tun)
		return nil, os.NewSyscallError("ioctl", err)
	}
	return os.NewFile(uintptr(tun), tunPath), nil
}

func setFlags(fd int, operation uint, name string, flags uint16) error {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return err
	}
	request.SetUint16(flags)
	return unix.IoctlIfreq(fd, operation, request)
}

func setAddress(fd int, operation uint, address string) error {
	request, err := unix.NewIfreq(tunName)
	if err != nil {
		return err
	}
	if err := request.SetInet4Addr(net.ParseIP(address).To4()); err != nil {
		return err
	}
	return unix.IoctlIfreq(fd, operation, request)
}
