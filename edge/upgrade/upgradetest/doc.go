// Package upgradetest records and replays the bytes that a process sends on the channel of an upgrade. Fuzz tests corrupt a recording and
// replay it, to check that the receiving process copes with invalid input.
package upgradetest
