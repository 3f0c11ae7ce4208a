package limits

import (
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheTableOfFilesGrowsBeforeItIsFull(t *testing.T) {
	var table fileTable
	limit := min(fileLimit(), 8192)
	table.growAhead(files{limit: limit, open: 10})
	status, err := os.ReadFile("/proc/self/status")
	must.Succeed(t, err)
	if size, _ := strconv.Atoi(string(regexp.MustCompile(`FDSize:\s*(\d+)`).FindSubmatch(status)[1])); size < limit {
		t.Errorf("the table has space for %d files, want %d", size, limit)
	}
	for _, step := range [][2]int{{10, 65536}, {30_000, 65536}, {40_000, 160_000}, {70_000, 160_000}, {90_000, 200_000}} {
		if table.growAhead(files{limit: 200_000, open: step[0]}); int(table) != step[1] {
			t.Errorf("with %d open files it has %d, want %d", step[0], table, step[1])
		}
	}
}
