package permission

import (
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// owned is a file of somebody else.
type owned struct {
	fs.FileInfo
	uid, gid uint32
	mode     fs.FileMode
}

func (o owned) IsDir() bool        { return o.mode.IsDir() }
func (o owned) Mode() fs.FileMode  { return o.mode }
func (o owned) ModTime() time.Time { return time.Time{} }
func (o owned) Sys() any           { return &syscall.Stat_t{Uid: o.uid, Gid: o.gid} }

func TestAMissingPermissionIsReportedWithTheOwnerAndARemedy(t *testing.T) {
	const me, other = 700001, 700002 // have no names
	private, shared := owned{uid: other, gid: other, mode: 0o600}, owned{gid: other, mode: 0o640}
	for _, test := range []struct {
		path string
		info owned
		user int
		want string
	}{
		{"/k", private, me, "/k belongs to 700002:700002 with mode 0600 and mqedge runs as 700001: chgrp 700001 /k && chmod g+r /k"},
		{"/k", owned{mode: fs.ModeDir | 0o750}, me, ": chgrp 700001 /k && chmod g+x /k"},
		{"/it's mine", owned{uid: me}, me, `: chmod u+r '/it'\''s mine'`},
		{"-k", owned{uid: me}, me, ": chmod u+r ./-k"},
		{"/k", shared, me, ": usermod -aG 700002 700001, and restart"},
		{"/k", private, containerImageUID, "--user 700002, or run this on the host, using the host's path: chgrp 65532 /k && chmod g+r /k"},
		{"/k", shared, containerImageUID, "--group-add 700002"},
		{"/k", private, minDynamicUser, "chgrp ssl-cert /k && chmod g+r /k, then add SupplementaryGroups=ssl-cert to [Service] with systemctl edit mqedge, and restart"},
		{"/k", shared, maxDynamicUser, ": add SupplementaryGroups=700002 to [Service] with systemctl edit mqedge, and restart"},
		{"/root", owned{mode: fs.ModeDir}, me, "hides /root: move the file to /etc/mqedge"},
	} {
		text, command := obstacleToReading(test.path, test.info).Explain(Account{UID: test.user, GID: test.user})
		if got := text + command; !strings.HasSuffix(got, test.want) {
			t.Errorf("got  %s\nwant %s", got, test.want)
		}
	}
}

func TestTheObstacleIsLookedForThroughLinks(t *testing.T) {
	dir := t.TempDir()
	for _, err := range []error{
		os.Mkdir(dir+"/archive", 0o755), os.Symlink("archive", dir+"/live"),
		os.Symlink("loop", dir+"/loop"), os.Symlink(dir+"/live/key", dir+"/key"),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	key := dir + "/archive/key"
	must.Succeed(t, os.WriteFile(key, nil, 0o600))
	if path, info := findObstacle(dir + "/key"); info == nil || !os.SameFile(info, must.Value(os.Stat(key))(t)) {
		t.Errorf("got %s", path)
	}
	if path, info := findObstacle(dir + "/loop"); info != nil {
		t.Errorf("a link to itself leads to %s", path)
	}
}
