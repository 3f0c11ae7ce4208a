package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
)

// initInImage is the beginning of a command line with which init works in the container image. Its arguments follow.
const initInImage = `docker run --rm --network host --user "$(id -u)" -v "$PWD:/etc/mqedge" IMAGE init`

// imageGroup is the group of the image's default user.
const imageGroup = "65532"

// enterMountedDirectory prepares init for the container image, where files in the root directory would vanish with the container. Unless
// the user has chosen a directory, it enters the one from which the image reads its configuration, which exists only if it is mounted.
// A WORKDIR in the image would also change the meaning of relative paths for all other commands.
func enterMountedDirectory() error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	if dir == "/" {
		dir = filepath.Dir(systemConfig)
	}
	if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
		return fmt.Errorf("user %d cannot write to %s in the container: %w\nmount a writable directory of the host, and run init as its owner:\n  %s",
			os.Geteuid(), dir, err, initInImage+" NODE...")
	}
	return os.Chdir(dir)
}

// socketOptions let a container of any user reach the Docker Engine.
const socketOptions = `-v /var/run/docker.sock:/var/run/docker.sock --group-add "$(stat -c %g /var/run/docker.sock)"`

const hostNetwork = "--network host"

// edgeNetwork returns the option with which devices reach the container of an edge.
func edgeNetwork(s starter.Setup) string {
	if !s.IsBehindDockerPorts() {
		return hostNetwork
	}
	_, port, _ := net.SplitHostPort(s.Bind)
	return fmt.Sprintf("-p 127.0.0.1:%s:%[1]s", port)
}

// runInImage returns the command that starts a container with init's files. It passes --user, because only this user can read the keys.
// An edge and an agent need different volumes, because containers with the same one replace each other.
func runInImage(volume, network string, needsDocker bool) string {
	command := fmt.Sprintf("docker run --rm %s --user %d -v DIRECTORY:/etc/mqedge:ro -v %s:/var/lib/mqedge", network, os.Geteuid(), volume)
	if needsDocker {
		command += " " + socketOptions
	}
	return command + " IMAGE"
}
