package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/fileerror"
	"github.com/mqedge/mqedge/internal/keyfile"
	"github.com/mqedge/mqedge/internal/permission"
	"github.com/mqedge/mqedge/internal/shellword"
	"github.com/mqedge/mqedge/internal/textfile"
)

const keysRemedy = "write one key per line, generate each with `mqedge keygen`, and use the same keys on every host"

func loadKeys(file string) ([][]byte, error) {
	if file == "" {
		return nil, errors.New("gossip.key_file: is missing; " + keysRemedy)
	}
	data, err := textfile.Read(file, keyfile.MaxGossipFileSize)
	if errors.Is(err, fs.ErrNotExist) { // The command would overwrite a file that was named by mistake.
		return nil, fmt.Errorf("gossip.key_file %s: %w; create the file with: mqedge keygen > %s", file, fileerror.Cause(err), shellword.Path(file))
	}
	if err != nil {
		return nil, fmt.Errorf("gossip.key_file %s: %w", file, permission.Cause(file, err))
	}
	keys, err := parseKeys(data)
	if err != nil {
		return nil, fmt.Errorf("gossip.key_file %s: %w; %s", file, err, keysRemedy)
	}
	return keys, nil
}

func parseKeys(data []byte) ([][]byte, error) {
	return keyfile.Parse(data, keyfile.GossipLimits(), keyfile.Messages{
		NotBase64: "line %d: not base64",
		WrongSize: "line %d: the key has %d bytes instead of 32 (or 16 or 24)",
		TooMany:   "line %d: more than 8 keys",
		Empty:     "the file contains no key",
	})
}

// useKeys replaces the keys of the ring. The first key encrypts.
//
// The order avoids a data race: memberlist reads the slice of keys without a lock, and Keyring.RemoveKey shifts that slice in place for any
// key but the last. UseKey creates a new slice with its key at the front. So the new keys are moved to the front, in reverse order, and the
// others are removed from the end. For a moment, another of the new keys may encrypt.
func useKeys(ring *memberlist.Keyring, keys [][]byte) error {
	for _, key := range keys {
		if err := ring.AddKey(key); err != nil {
			return err
		}
	}
	for _, key := range slices.Backward(keys) {
		if err := ring.UseKey(key); err != nil {
			return err
		}
	}
	isNewKey := func(key []byte) bool {
		return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
	}
	for _, key := range slices.Backward(slices.Clone(ring.GetKeys())) {
		if isNewKey(key) {
			break
		}
		if err := ring.RemoveKey(key); err != nil {
			return err
		}
	}
	return nil
}
