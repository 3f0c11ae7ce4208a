package program

import (
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
)

var readSource sync.Once

// DependOnSource makes `go test` run the calling package's tests again after any file of the repository has changed. A test that runs a
// built program must call it, from a package directly below the repository's root.
//
// Go reuses the result of a package's tests while the package's imports, and the files that its tests have opened, are unchanged. The
// source of a program that another process has built is in neither group. After a change in cmd/mqedge, `go test ./...` would therefore
// print "ok e2e (cached)" without testing the change. Listing each directory makes Go compare the sizes and times of the files in it.
//
// Go records only what is opened while the tests run, so a call in TestMain has no effect.
func DependOnSource() {
	readSource.Do(func() {
		const root = ".."
		filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			isHiddenDirectory := err == nil && d.IsDir() && path != root && strings.HasPrefix(d.Name(), ".")
			if isHiddenDirectory {
				return fs.SkipDir
			}
			return nil
		})
	})
}
