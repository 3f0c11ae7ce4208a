//go:build !linux

package upgrade

import (
	"errors"
	"os"
	"time"
)

// Channel passes values and open files between two processes. It needs Linux, like the handover of connections.
type Channel struct{}

// NewChannel closes f and fails.
func NewChannel(f *os.File) (*Channel, error) {
	f.Close()
	return nil, errors.ErrUnsupported
}

// NewChannelPair fails.
func NewChannelPair() (*Channel, *os.File, error) { return nil, nil, errors.ErrUnsupported }

// Send fails.
func (*Channel) Send(any, []int) error { return errors.ErrUnsupported }

// Receive fails.
func (*Channel) Receive(any) ([]int, error) { return nil, errors.ErrUnsupported }

// ReceiveValue fails.
func (*Channel) ReceiveValue(any) error { return errors.ErrUnsupported }

// SetDeadline fails.
func (*Channel) SetDeadline(time.Time) error { return errors.ErrUnsupported }

// Close does nothing.
func (*Channel) Close() error { return nil }
