//go:build !linux

package filecache

import "os"

func dropPages(*os.File) {}
