package statedir

import (
	"reflect"
	"testing"
)

// testdata/first.owner is from the first version with owner files, for an edge with gossip and hooks that had a state file of 021041bf.
// Only its directory and the boot id were replaced.
func TestAStoredOwnerFileOpensWhole(t *testing.T) {
	const config = "/etc/mqedge/mqedge.yaml"
	want := owner{
		ID: "GEN2BI2LYSYOVIAV5MVP5GGXR6", ConfigFile: config, Target: config,
		Listeners: []string{"0.0.0.0:1883", "127.0.0.1:9000"}, Admin: "127.0.0.1:9901",
		Host: "edge1", Network: "00000000-0000-4000-8000-000000000001 net:[4026532254]",
		Files:   Files{Commands: config + ".records", Gossip: config + ".gossip", Hooks: map[string]string{"hooks": config + ".hooks-hooks"}},
		Cluster: "689a43c20ec3e446", Copied: []string{"/etc/mqedge/mqedge.records"},
	}
	if got, ok := readEntry("testdata/first"); !ok || !reflect.DeepEqual(got.owner, want) {
		t.Errorf("the stored owner is %+v (valid: %t), want %+v", got.owner, ok, want)
	}
}
