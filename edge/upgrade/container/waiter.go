package container

import (
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/upgrade"
)

// Waiter is the connection of a starting process to the serving process, in another container, that it will replace.
type Waiter struct {
	channel *upgrade.Channel
	serving Process
	log     *slog.Logger
}

// findServing returns nil if no process in the directory tells this one to wait.
func findServing(dir directory, hello message, log *slog.Logger) *Waiter {
	for _, address := range dir.sockets() {
		c, err := dial(address)
		if errors.Is(err, os.ErrPermission) {
			log.Info("the state directory has a socket of another user; a container can take over only from the same user",
				"directory", dir.file.Name())
		}
		if err != nil {
			continue
		}
		if serving, wait := sendHello(c, hello); wait {
			return &Waiter{channel: c, serving: serving, log: log}
		}
		c.Close()
	}
	return nil
}

// sendHello reports whether the process at the other end tells this one to wait.
func sendHello(c *upgrade.Channel, hello message) (serving Process, wait bool) {
	c.SetDeadline(time.Now().Add(responseTimeout))
	defer c.SetDeadline(time.Time{})
	if c.Send(hello, nil) != nil {
		return Process{}, false
	}
	var response message
	err := c.ReceiveValue(&response)
	return response.Process, err == nil && response.Kind == kindWait
}

// Wait blocks until the serving process begins an upgrade, and returns that process. If the upgrade is aborted later, onAbort is called,
// and must end this process without a drain.
//
// Wait returns (nil, nil) if the connection fails first, as when the serving process exits or its [Identity] changes. The caller then
// starts over.
func (w *Waiter) Wait(onAbort func()) (*upgrade.Predecessor, error) {
	w.log.Info("another container serves; waiting to take over, on mqedge upgrade or when that one stops", "its_version", w.serving.Version)
	files, err := w.receiveFiles()
	if err != nil {
		w.channel.Close()
		closeAll(files)
		return nil, nil
	}
	go w.watchForAbort(onAbort)
	p, err := upgrade.NewPredecessor(files)
	if err != nil {
		closeAll(files)
		return nil, err
	}
	p.OtherContainer = true
	return p, nil
}

// receiveFiles responds to the serving process until it has sent the pipes and sockets that, outside containers, the new process inherits
// as a child. The caller owns the files, also after an error.
func (w *Waiter) receiveFiles() (files []*os.File, err error) {
	for {
		var m message
		descriptors, err := w.channel.Receive(&m)
		if err != nil {
			return files, err
		}
		for _, fd := range descriptors {
			files = append(files, os.NewFile(uintptr(fd), "inherited file"))
		}
		switch m.Kind {
		case kindStart:
			return files, nil
		case kindMeasure:
			if err := w.channel.Send(message{Kind: kindCapacity, Capacity: limits.ReadCapacity()}, nil); err != nil {
				return files, err
			}
		}
	}
}

// watchForAbort calls onAbort if kindExit arrives. It keeps the channel open while both processes live, because the old process treats a
// closed channel as the exit of this one.
func (w *Waiter) watchForAbort(onAbort func()) {
	defer w.channel.Close()
	for {
		var m message
		if err := w.channel.ReceiveValue(&m); err != nil {
			return
		}
		if m.Kind == kindExit {
			onAbort()
			return
		}
	}
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}
