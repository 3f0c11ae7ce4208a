package docs_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestEveryPageNamedOutsideTheManualExists(t *testing.T) {
	mention := regexp.MustCompile(`\b([0-9a-f]{8}:)?docs/([\w/-]+\.md)(?:#([\w-]+))?`)
	found := 0
	must.Succeed(t, filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{"../.git", "../docs", "../dist", "../bench/out"}, path):
			return fs.SkipDir
		case !d.Type().IsRegular():
			return nil
		}
		text := read(t, path)
		if strings.Contains(text, "\x00") { // a program or a picture
			return nil
		}
		for _, m := range mention.FindAllStringSubmatch(text, -1) {
			commit, file, anchor := m[1], m[2], m[3]
			if commit != "" { // An argument of git show names a page of that commit.
				continue
			}
			found++
			page, err := os.ReadFile(file)
			if err != nil || anchor != "" && !slices.Contains(anchors(string(page)), anchor) {
				t.Errorf("%s: %s does not exist, or has moved", path, m[0])
			}
		}
		return nil
	}))
	if found < 30 {
		t.Errorf("found only %d mentions", found)
	}
}
