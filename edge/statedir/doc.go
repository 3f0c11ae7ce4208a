// Package statedir decides where a process keeps its state files, unless the configuration names them. It does not know their content.
//
// The files of one process have a common name, which is that of its configuration file:
//
//	mqedge.yaml.records           commands, such as drains and blocks
//	mqedge.yaml.gossip            the members and their endpoints
//	mqedge.yaml.hooks-UPSTREAM    the hooks and the EMQX nodes of a hook upstream
//	mqedge.yaml.owner             which process uses these files
//
// If that name belongs to a different edge or agent, the process uses mqedge.yaml.2, and so on.
//
// The owner file has two jobs. Its content describes the process, so that each finds its own files after a restart, in whatever order they
// start. And the process holds a shared lock on it, which tells others that it still runs. The lock is shared because an upgrade, and a
// restart while the previous process drains, have two processes on purpose.
//
// The owner file also lists the paths that were in use. So a start can copy the state from there if a key has been removed from the
// configuration, or a different directory has become writable.
package statedir
