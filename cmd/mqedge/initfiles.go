package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/edge/statedir"
)

// The files that init creates.
const (
	initFile      = "mqedge.yaml"
	sidecarFile   = starter.SidecarName
	agentFile     = starter.AgentName
	gossipKeyFile = "gossip.keys"
	testCertFile  = "cert.pem"
	testKeyFile   = "key.pem"
)

// setupFile is a file that init creates.
type setupFile struct {
	name    string
	content []byte
	mode    os.FileMode
}

// configurationsOf returns the file of each kind of process in a setup.
func configurationsOf(s starter.Setup) []setupFile {
	files := []setupFile{{initFile, s.File(), 0o644}}
	if s.NeedsSidecars() {
		files = append(files, setupFile{sidecarFile, s.SidecarFile(), 0o644})
	}
	if s.HasAgents() {
		files = append(files, setupFile{agentFile, s.AgentFile(), 0o644})
	}
	return files
}

func isPresent(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// checkAbsent fails early if a file is in the way, so that no node is asked in vain.
func checkAbsent(s starter.Setup) error {
	for _, f := range configurationsOf(s) {
		if isPresent(f.name) {
			return fmt.Errorf("%s already exists and was not changed: rename it, or run init in another directory", f.name)
		}
	}
	for _, name := range []string{testCertFile, testKeyFile} {
		if s.Cert == "" && isPresent(name) {
			return fmt.Errorf("%s already exists and was not changed: to use it, add --cert %s --key %s", name, testCertFile, testKeyFile)
		}
	}
	return nil
}

// writeSetup creates the configurations, with a test certificate and a gossip key if there are no others. It returns the names of the
// new files. After a failure it leaves no file behind.
func writeSetup(s *starter.Setup) (names []string, err error) {
	var credentials []setupFile
	// An existing key is kept, because other hosts may have it already.
	if s.Discovers() && !isPresent(gossipKeyFile) {
		credentials = append(credentials, setupFile{gossipKeyFile, []byte(newGossipKey()), 0o600})
	}
	if s.Cert == "" {
		host, _, _ := net.SplitHostPort(s.Bind)
		cert, key, err := starter.TestCertificate(net.ParseIP(host))
		if err != nil {
			return nil, fmt.Errorf("cannot create a test certificate: %w", err)
		}
		s.Cert, s.Key, s.TestCertificate = testCertFile, testKeyFile, true
		credentials = append(credentials, setupFile{testCertFile, cert, 0o644}, setupFile{testKeyFile, key, 0o600})
	}
	return createFiles(append(configurationsOf(*s), credentials...))
}

// setAsideEarlierState keeps the new configurations from inheriting the drains and endpoints of deleted ones.
func (r *initReport) setAsideEarlierState(s starter.Setup) error {
	for _, f := range configurationsOf(s) {
		renamed, err := statedir.SetAside(f.name)
		if err != nil {
			return fmt.Errorf("the state of an earlier %s would apply to the new one: %w: run init in another directory", f.name, err)
		}
		if len(renamed) > 0 {
			r.say("moved the state of an earlier %s to %s", f.name, strings.Join(renamed, ", "))
		}
	}
	return nil
}

// createFiles creates all files or none, and returns their names.
func createFiles(files []setupFile) (names []string, err error) {
	for _, f := range files {
		if err := createFile(f.name, f.content, f.mode); err != nil {
			return nil, errors.Join(err, removeFiles(names))
		}
		names = append(names, f.name)
	}
	return names, nil
}

func removeFiles(names []string) (err error) {
	for _, name := range names {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}
