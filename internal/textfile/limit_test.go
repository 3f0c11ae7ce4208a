package textfile

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAFileAboveTheLimitIsRefusedWithItsNameAndTheLimit(t *testing.T) {
	sparse := filepath.Join(t.TempDir(), "sparse")
	must.Succeed(t, os.WriteFile(sparse, nil, 0o600))
	must.Succeed(t, os.Truncate(sparse, 4<<20+1))
	for _, name := range []string{sparse, "/dev/zero"} {
		for limit, text := range map[int64]string{1500: "1500 bytes", 64 << 10: "64 KiB", 4 << 20: "4 MiB"} {
			want := "read " + name + ": the file is larger than the limit of " + text + ": check the path"
			if _, err := ReadAtMost(name, limit); err == nil || err.Error() != want {
				t.Errorf("error = %v, want %s", err, want)
			}
		}
	}
}

func TestAFileOrPipeOfExactlyTheLimitIsReadUnchanged(t *testing.T) {
	const content = "\uFEFFtoken\r"
	file := filepath.Join(t.TempDir(), "file")
	must.Succeed(t, os.WriteFile(file, []byte(content), 0o600))
	r, w, err := os.Pipe()
	must.Succeed(t, err)
	defer r.Close()
	must.Value(w.WriteString(content))(t)
	must.Succeed(t, w.Close())
	for _, name := range []string{file, fmt.Sprintf("/dev/fd/%d", r.Fd())} {
		if got := must.Value(ReadAtMost(name, int64(len(content))))(t); string(got) != content {
			t.Errorf("content of %s = %q, want %q", name, got, content)
		}
	}
}
