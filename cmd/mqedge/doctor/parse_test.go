package doctor

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/portset"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

const header = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"

// line is one of /proc/net/tcp as this machine would write it.
func line(local string, state string, inode int) string {
	ap := netip.MustParseAddrPort(local)
	raw := ap.Addr().AsSlice()
	host := ""
	for i := 0; i < len(raw); i += 4 {
		host += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(raw[i:]))
	}
	return fmt.Sprintf("   0: %s:%04X 00000000:0000 %s 00000000:00000000 00:00000000 00000000     0        0 %d 1 0000000000000000 100 0 0 10 0\n",
		host, ap.Port(), state, inode)
}

func TestSocketsAreReadAndLinesThatMakeNoSensePassedOver(t *testing.T) {
	text := header + line("127.0.0.1:35689", "0A", 7) + line("10.0.0.5:443", "01", 8) + "garbage\n" +
		line("10.0.0.5:444", "06", 0) + line("[2001:db8::1]:8884", "0A", 9) + line("[::ffff:10.0.0.6]:1", "01", 10)
	var got []string
	parseSockets(strings.NewReader(text), func(s Socket) { got = append(got, fmt.Sprintf("%v %v %d", s.Local, s.Listen, s.Inode)) })
	want := "127.0.0.1:35689 true 7|10.0.0.5:443 false 8|[2001:db8::1]:8884 true 9|10.0.0.6:1 false 10"
	if strings.Join(got, "|") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(got, "|"), want)
	}
}

func FuzzSockets(f *testing.F) {
	f.Add(header + line("127.0.0.1:35689", "0A", 7) + line("[::1]:1", "01", 8))
	f.Add("0: 0:0 0 0 0 0 0 0 0 0")
	testfuzz.Fuzz(f, func(t *testing.T, text string) {
		parseSockets(strings.NewReader(text), func(s Socket) {
			if !s.Local.Addr().IsValid() || s.Local.Addr().Is4In6() {
				t.Errorf("%v", s)
			}
		})
	})
}

func FuzzWhatTheKernelWrites(f *testing.F) {
	f.Add("32768\t60999\n")
	f.Add("Max open files            1024                 4096                 files     \n")
	f.Add("Uid:\t0\t0\t0\t0\nCapEff:\t000001ffffffffff\n")
	f.Add("socket:[12345]")
	f.Add("6.1.0-18-amd64")
	testfuzz.Fuzz(f, func(t *testing.T, text string) {
		if r, ok := portset.ParseRange(text); ok && (r.Low < 0 || r.High > 65535 || r.Size() < 1) {
			t.Errorf("range %v", r)
		}
		parseOpenFiles(text)
		isEffectiveRoot(text)
		parseSocketLink(text)
		parseRelease(text)
		p := Process{Name: beamName, Args: []string{"-name", text}, Env: map[string]string{"EMQX_X__BIND": text, "EMQX_RPC__PORT_DISCOVERY": "manual", "EMQX_RPC__SERVER_PORT": text}}
		p.Env.ConfiguredPorts()
		p.Env.ManualRPCPort()
		for _, r := range printable(p.String()) {
			if r < ' ' || r == 0x7f {
				t.Errorf("%q", p.String())
			}
		}
		withNextNumber(text)
	})
}

func TestTheKernelsFilesAreRead(t *testing.T) {
	limits := "Limit                     Soft Limit           Hard Limit           Units     \nMax open files            1024                 4096                 files     \n"
	if soft, hard := parseOpenFiles(limits); soft != 1024 || hard != 4096 {
		t.Errorf("limits = %d and %d, want 1024 and 4096", soft, hard)
	}
	if _, n := parseOpenFiles(strings.ReplaceAll(limits, "4096", "unlimited")); n != 1<<64-1 {
		t.Errorf("%d", n)
	}
	if isEffectiveRoot("Name:\tmqedge\nUid:\t0\t101\t0\t0\n") || !isEffectiveRoot("Name:\troot\nUid:\t100\t0\t102\t103\n") {
		t.Error("it is the effective user that counts")
	}
}
