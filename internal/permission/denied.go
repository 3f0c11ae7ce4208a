package permission

import (
	"cmp"
	"fmt"
	"io/fs"
	"os/user"
	"strconv"
	"syscall"

	"github.com/mqedge/mqedge/internal/shellword"
)

// Explain describes the owner and mode of the obstacle, and how to give the process permission. If a shell command is enough, the
// text ends where that command follows.
func (o Obstacle) Explain(process Account) (text, command string) {
	path, info := o.Path, o.Info
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "give mqedge's user permission to read it", ""
	}
	if info.Mode().Perm() == 0 && (path == "/root" || path == "/home") {
		return "ProtectHome= in the systemd unit hides " + path + ": move the file to /etc/mqedge", ""
	}
	owner := Account{UID: int(stat.Uid), GID: int(stat.Gid)}
	runsAs := userName(process.UID)
	if process.IsDynamic() {
		runsAs = "a dynamic user"
	}
	instructions, command := o.permit(owner, process)
	return fmt.Sprintf("%s belongs to %s:%s with mode %04o and mqedge runs as %s: %s",
		path, userName(owner.UID), groupName(owner.GID), info.Mode().Perm(), runsAs, instructions), command
}

// permit returns how to give the process permission: either instructions, or a command that is enough.
func (o Obstacle) permit(owner, process Account) (instructions, command string) {
	path, right := shellword.Path(o.Path), o.Lacks
	share := func(group string) string {
		return fmt.Sprintf("chgrp %s %s && chmod g+%s %s", shellword.Quote(group), path, right, path)
	}
	join := func(group string) string {
		service := shellword.Quote(cmp.Or(process.Service, "mqedge"))
		return "add SupplementaryGroups=" + group + " to [Service] with systemctl edit " + service + ", and restart"
	}
	dynamic := process.IsDynamic()
	groupRights := Right(o.Info.Mode().Perm() >> 3)
	isSocket := o.Info.Mode()&fs.ModeSocket != 0
	shared := owner.GID != 0 && groupRights&right == right // as with ssl-cert: chgrp would lock other programs out
	switch {
	case owner.UID == process.UID:
		return "", fmt.Sprintf("chmod u+%s %s", right, path)
	case process.UID == imageUser && shared:
		return fmt.Sprintf("start the container with --group-add %d", owner.GID), ""
	case process.UID == imageUser:
		return fmt.Sprintf("start the container with --user %d, or run this on the host, using the host's path: %s", owner.UID, share(strconv.Itoa(process.GID))), ""
	case right&Write != 0 && o.Info.IsDir() && !shared: // It may be /var/log, which must not change its group.
		return "use a directory that belongs to mqedge's user", ""
	case (dynamic || isSocket) && shared: // An edge has the user of its agent, but must not get Docker's group with it.
		return join(groupName(owner.GID)), ""
	case dynamic:
		return "groupadd -rf ssl-cert && " + share("ssl-cert") + ", then " + join("ssl-cert"), ""
	case shared:
		return fmt.Sprintf("usermod -aG %s %s, and restart", shellword.Quote(groupName(owner.GID)), shellword.Quote(userName(process.UID))), ""
	}
	return "", share(groupName(process.GID))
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
