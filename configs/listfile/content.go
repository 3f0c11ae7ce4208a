// Package listfile defines the parsed content of a file that lists addresses or names, such as a listener's deny_file. Package configs
// parses such files, and package edge/lists keeps their content up to date. The types are in a separate package because edge/lists must not
// import configs.
package listfile

import (
	"github.com/mqedge/mqedge/internal/filecache"
	"github.com/mqedge/mqedge/proxy/route"
)

// Content is the meaning of a list file. It is shared, and must not be modified.
type Content[T any] struct {
	Shape
	Values   route.Condition[T] // nil if there are mistakes
	Mistakes error              // Its text has one line per mistake.
	Warnings []string           // Each names a line and a remedy.
	Text     []byte             // nil if the file is large
}

// Shape has the signs by which edge/lists distinguishes a complete file from one that is still being written. For example, a file with
// only comments was emptied on purpose, but a blank one may come from a failed export. An upgrade passes Shape on as JSON.
type Shape struct {
	filecache.Version
	Empty      bool `json:"empty"`       // The file is valid and has no values.
	HasComment bool `json:"has_comment"` // The file contains #, ; or [.
	EndsLine   bool `json:"ends_line"`   // The last line has a line end.
}
