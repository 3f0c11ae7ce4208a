package container

import (
	"errors"
	"log/slog"
	"os"
	"time"

	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/upgrade"
)

// Waiter is the connection of a starting process to the one that it will replace.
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
		if serving, wait := introduce(c, hello); wait {
			return &Waiter{channel: c, serving: serving, log: log}
		}
		c.Close()
	}
	return nil
}

// introduce reports whether the process at the other end is the one to wait for.
func introduce(c *upgrade.Channel, hello message) (serving Process, wait bool) {
	c.SetDeadline(time.Now().Add(responseTimeout))
	defer c.SetDeadline(time.Time{})
	if c.Send(hello, nil) != nil {
		return Process{}, false
	}
	var response message
	err := c.ReceiveValue(&response)
	return response.Process, err == nil && response.Kind == kindWait
}

// Wait returns the serving process when that begins to hand over. If it gives the upgrade up later, abandoned is called, which must end
// this process without a drain.
//
// Wait returns nil twice if the other process no longer serves with this identity. The caller then starts over.
func (w *Waiter) Wait(abandoned func()) (*upgrade.Predecessor, error) {
	w.log.Info("another container serves; waiting to take over, on mqedge upgrade or when that one stops", "its_version", w.serving.Version)
	files, err := w.receiveFiles()
	if err != nil {
		w.channel.Close()
		closeAll(files)
		return nil, nil
	}
	go w.awaitExit(abandoned)
	p, err := upgrade.NewPredecessor(files)
	if err != nil {
		closeAll(files)
		return nil, err
	}
	p.OtherContainer = true
	return p, nil
}

// receiveFiles responds to the serving process until it has sent what a child would inherit. The caller owns the files, also after an error.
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

// awaitExit keeps the channel open as long as both processes live, because the old one takes its end for the end of this one.
func (w *Waiter) awaitExit(abandoned func()) {
	defer w.channel.Close()
	for {
		var m message
		if err := w.channel.ReceiveValue(&m); err != nil {
			return
		}
		if m.Kind == kindExit {
			abandoned()
			return
		}
	}
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}
