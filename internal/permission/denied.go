package permission

import (
	"fmt"
	"io/fs"
	"os/user"
	"regexp"
	"strconv"
	"strings"
	"syscall"
)

const (
	imageUser = 65532 // USER in the Dockerfile

	// The range of DynamicUser= in systemd.exec(5). No file should belong to these numbers, because they can change at every start.
	minDynamicUser, maxDynamicUser = 61184, 65519
)

var shellWord = regexp.MustCompile(`^[\w./-]+$`)

// account is the user and group of a process or file.
type account struct{ uid, gid int }

// denied describes the owner and mode of a file or directory, and how to give the process permission.
func denied(path string, info fs.FileInfo, process account) string {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "give mqedge's user permission to read it"
	}
	if info.Mode().Perm() == 0 && (path == "/root" || path == "/home") {
		return "ProtectHome= in the systemd unit hides " + path + ": move the file to /etc/mqedge"
	}
	owner := account{int(stat.Uid), int(stat.Gid)}
	return fmt.Sprintf("%s belongs to %s:%s with mode %04o and mqedge runs as %s: %s",
		path, userName(owner.uid), groupName(owner.gid), info.Mode().Perm(), userName(process.uid), permit(path, info.Mode(), owner, process))
}

// permit returns the commands that give the process permission.
func permit(path string, mode fs.FileMode, owner, process account) string {
	if !shellWord.MatchString(path) {
		path = "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
	}
	right, groupBit := "r", fs.FileMode(0o040)
	if mode.IsDir() {
		right, groupBit = "x", 0o010
	}
	share := func(group string) string {
		return fmt.Sprintf("chgrp %s %s && chmod g+%s %s", group, path, right, path)
	}
	join := func(group string) string {
		return "add SupplementaryGroups=" + group + " to [Service] with systemctl edit mqedge, and restart"
	}
	dynamic := process.uid >= minDynamicUser && process.uid <= maxDynamicUser
	shared := owner.gid != 0 && mode&groupBit != 0 // as with ssl-cert: chgrp would lock other programs out
	switch {
	case owner.uid == process.uid:
		return fmt.Sprintf("chmod u+%s %s", right, path)
	case process.uid == imageUser && shared:
		return fmt.Sprintf("start the container with --group-add %d", owner.gid)
	case process.uid == imageUser:
		return fmt.Sprintf("start the container with --user %d, or run this on the host, using the host's path: %s", owner.uid, share(strconv.Itoa(process.gid)))
	case dynamic && shared:
		return join(groupName(owner.gid))
	case dynamic:
		return "groupadd -rf ssl-cert && " + share("ssl-cert") + ", then " + join("ssl-cert")
	case shared:
		return fmt.Sprintf("usermod -aG %s %s, and restart", groupName(owner.gid), userName(process.uid))
	}
	return share(groupName(process.gid))
}

func userName(id int) string {
	number := strconv.Itoa(id)
	if u, err := user.LookupId(number); err == nil {
		return u.Username
	}
	return number // containers have users without a name
}

func groupName(id int) string {
	number := strconv.Itoa(id)
	if g, err := user.LookupGroupId(number); err == nil {
		return g.Name
	}
	return number
}
