// Package upgradetest records and replays what a process sends on a channel, so that fuzz targets can damage it.
package upgradetest
