package upgrade_test

import (
	"reflect"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/upgrade/upgradetest"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

type value struct {
	Name string
	Data []byte
}

// receiveAll returns the messages of a stream up to its first fault. The channel must not deliver anything after that.
func receiveAll(t *testing.T, stream []byte) (all []upgradetest.Message) {
	replay := upgradetest.Play(t, stream, "")
	defer replay.Finish(t)
	for {
		var v value
		files, err := replay.Channel.Receive(&v)
		if err != nil {
			if _, again := replay.Channel.Receive(&v); again != err || files != nil {
				t.Errorf("%v came with the files %v, and was followed by %v", err, files, again)
			}
			return all
		}
		for _, fd := range files {
			unix.Close(fd)
		}
		if len(v.Data) == 0 {
			v.Data = nil // encoding/gob does not send the difference.
		}
		all = append(all, upgradetest.Message{Value: v, Files: len(files)})
	}
}

// FuzzChannel checks that a channel leaks no file whatever it gets, and that what it delivers can be passed on unchanged.
func FuzzChannel(f *testing.F) {
	f.Add(upgradetest.Record(f,
		upgradetest.Message{Value: value{Name: "first", Data: []byte("data")}},
		upgradetest.Message{Value: value{Name: "with files"}, Files: 2},
		upgradetest.Message{Value: value{}, Files: 1},
	))
	testfuzz.Fuzz(f, func(t *testing.T, stream []byte) {
		const maxMessages, maxBytes = 50, 64 << 10 // More would not fit into the socket of a recording.
		want := receiveAll(t, stream)
		if len(want) == 0 || len(want) > maxMessages || len(stream) > maxBytes {
			return
		}
		if got := receiveAll(t, upgradetest.Record(t, want...)); !reflect.DeepEqual(got, want) {
			t.Errorf("passed on %+v, want %+v", got, want)
		}
	})
}
