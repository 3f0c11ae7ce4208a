//go:build !linux

package freebind

import "errors"

// Set fails, because only Linux has this option.
func Set(int) error {
	return errors.New("freebind needs Linux: remove it, and listen on 0.0.0.0 or [::]")
}
