// Package systemd receives listening sockets from systemd (socket activation), and notifies systemd of the service's state, such as ready
// or reloading. If systemd has not started the process, the package does nothing.
//
// The protocols are sd_notify(3) and sd_listen_fds(3), implemented by coreos/go-systemd.
package systemd

import (
	"fmt"
	"os"
	"time"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/coreos/go-systemd/v22/daemon"
)

// Private are the environment variables that a new process must not inherit, because they contain the id of this one.
var Private = [...]string{"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES", "LISTEN_PIDFDID", "WATCHDOG_PID"}

// Sockets returns the sockets from systemd, with their names. Call it once, before any file is opened.
func Sockets() []*os.File { return activation.Files(true) }

// Watchdog returns how long systemd waits for [Notifier.Alive] before it considers the service dead; 0 without a watchdog.
func Watchdog() (time.Duration, error) {
	d, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		return 0, fmt.Errorf("WATCHDOG_USEC: %w", err)
	}
	return d, nil
}

// Notified reports whether systemd expects notifications (Type=notify).
func Notified() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// Notifier sends the state of the service to systemd. The zero value is ready for use, and methods can be called concurrently.
type Notifier struct {
	// Failed is called if a notification cannot be sent. It can be nil.
	Failed func(error)
}

// Ready reports that the service has started, or that a reload has ended.
func (n Notifier) Ready(status string) { n.send("READY=1\nSTATUS=" + status) }

// Reloading reports the start of a reload. Call Ready at its end, even if it failed.
func (n Notifier) Reloading() {
	n.send("RELOADING=1\n" + daemon.SdNotifyMonotonicUsec() + "STATUS=reloading")
}

// Stopping reports that the service will end within this time.
func (n Notifier) Stopping(within time.Duration, status string) {
	n.send(fmt.Sprintf("STOPPING=1\nEXTEND_TIMEOUT_USEC=%d\nSTATUS=%s", within.Microseconds(), status))
}

// Successor makes another process the main process. systemd then ignores notifications from this one.
func (n Notifier) Successor(pid int) { n.send(fmt.Sprintf("MAINPID=%d", pid)) }

// Status sets the text that `systemctl status` shows.
func (n Notifier) Status(status string) { n.send("STATUS=" + status) }

// Alive notifies the watchdog.
func (n Notifier) Alive() { n.send(daemon.SdNotifyWatchdog) }

func (n Notifier) send(text string) {
	if _, err := daemon.SdNotify(false, text); err != nil && n.Failed != nil {
		n.Failed(err)
	}
}
