package convert

import "os"

// IsPipe reports whether a file is a pipe, such as /dev/stdin, which can be read only once.
func IsPipe(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}
