package sockettable

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000   101        0 7 1 0000000000000000 100 0 0 10 0
   1: 0100007F:1F90 0200007F:8000 01 00000000:00000000 00:00000000 00000000   101        0

   2: 0100007F:1F90 0200007F:8001 06 00000000:00000000 03:00000B1C 00000000     0        0 0 3 0000000000000000
`

func TestTheHeadingAndIncompleteLinesAreSkipped(t *testing.T) {
	want := []Row{
		{Local: "0100007F:1F90", Remote: "00000000:0000", State: Listen, Inode: "7"},
		{Local: "0100007F:1F90", Remote: "0200007F:8001", State: TimeWait, Inode: "0"},
	}
	if got := slices.Collect(Rows(strings.NewReader(table))); !slices.Equal(got, want) {
		t.Errorf("rows = %v, want %v", got, want)
	}
}

func TestACallerThatStopsEarlyDoesNotReadTheWholeTable(t *testing.T) {
	long := strings.NewReader(strings.Repeat(table, 1000))
	for row := range Rows(long) {
		if row.State != Listen {
			break
		}
	}
	if long.Len() == 0 {
		t.Error("the whole table was read")
	}
}

func TestAddressesAreDecodedFromTheByteOrderOfTheHost(t *testing.T) {
	for ip, want := range map[string]string{
		"127.0.0.1":       "127.0.0.1:8080",
		"::":              "[::]:8080",
		"2001:db8::1":     "[2001:db8::1]:8080",
		"::ffff:10.0.0.6": "10.0.0.6:8080",
	} {
		var words []byte
		for word := range slices.Chunk(netip.MustParseAddr(ip).AsSlice(), 4) {
			words = fmt.Appendf(words, "%08X", binary.NativeEndian.Uint32(word))
		}
		address := Address(words) + ":1F90"
		if got, err := address.Parse(); got.String() != want || err != nil {
			t.Errorf("%s = %v, %v, want %s", address, got, err, want)
		}
	}
}

func TestInvalidAddressesAreRejected(t *testing.T) {
	for _, address := range []Address{"", "0100007F", "0100007F:10000", "00007F:1F90", "0100007F00:1F90", "0100007FXX:1F90"} {
		if got, err := address.Parse(); err == nil {
			t.Errorf("%q = %v, want an error", address, got)
		}
	}
}
