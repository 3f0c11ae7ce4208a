package upgrade

import "errors"

// ErrFilesLost means that the kernel did not pass all files of a value to this process. The value itself has been received, and none
// of its files is left open.
var ErrFilesLost = errors.New("file descriptors did not arrive: the limit of open files has probably been reached")
