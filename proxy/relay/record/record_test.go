package record

import (
	"bytes"
	"crypto/tls"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestNewRefusesWhatItCannotServe(t *testing.T) {
	short, long := make([]byte, 32), make([]byte, 48)
	for _, test := range []struct {
		secrets Secrets
		want    string
	}{
		{Secrets{tls.TLS_AES_128_GCM_SHA256 + 3, short, short}, "is not supported"},
		{Secrets{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, long, long}, "is not supported"},
		{Secrets{tls.TLS_AES_128_GCM_SHA256, short, long}, "32 and 48 bytes, want 32"},
		{Secrets{tls.TLS_AES_256_GCM_SHA384, short, long}, "32 and 48 bytes, want 48"},
		{Secrets{Suite: tls.TLS_AES_128_GCM_SHA256}, "0 and 0 bytes, want 32"},
	} {
		if _, err := New(test.secrets); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("error %v, want %q", err, test.want)
		}
	}
}

func TestNewRefusesUnderFIPS140Only(t *testing.T) {
	_, err := New(Secrets{tls.TLS_AES_128_GCM_SHA256, make([]byte, 32), make([]byte, 32)})
	if strings.Contains(os.Getenv("GODEBUG"), "fips140=only") {
		if err == nil || !strings.Contains(err.Error(), "fips140=only") {
			t.Errorf("error %v, want a refusal", err)
		}
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	again.Env = append(os.Environ(), "GODEBUG=fips140=only")
	if out, err := again.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestWritingContinuesAfterWhatWasWritten(t *testing.T) {
	handshake := append([]byte("\x16\x03\x03\x00\x04hell\x17\x03\x03\x00\x20"), make([]byte, 32)...)
	for _, id := range allSuites {
		for n := range 10 {
			before, client := newPeers(t, id)
			flight, last := handshake, []byte(nil)
			for range n {
				last = before.Seal(nil, payload(200))
				flight = append(flight, last...)
				mustOpen(t, client, last)
			}
			for _, written := range [][]byte{flight, last} {
				server, _ := newPeers(t, id)
				if found := server.SkipWritten(written); found != n {
					t.Fatalf("%d records found, want %d", found, n)
				}
				next := *client
				next.ciphers = nil
				if plain := mustOpen(t, &next, server.Seal(nil, []byte("next"))); string(plain) != "next" {
					t.Errorf("received %q after %d records", plain, n)
				}
			}
		}
	}
}

func TestNothingWrittenIsFoundInWhatIsNotOurs(t *testing.T) {
	server, client := newPeers(t, tls.TLS_AES_128_GCM_SHA256)
	for _, last := range [][]byte{
		nil, {}, []byte("\x17\x03\x03\x00"), []byte("\x17\x03\x03\x00\x00"), []byte("\x17\x03\x03\xff\xffabc"),
		client.Seal(nil, payload(100)), payload(5000),
	} {
		if n := server.SkipWritten(last); n != 0 || server.write.seq != 0 {
			t.Errorf("%d records found in %.20x", n, last)
		}
	}
}

func TestPayloadIsCutIntoTheLongestRecords(t *testing.T) {
	for id, overhead := range map[uint16]int{tls.TLS_AES_128_GCM_SHA256: 22, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 29} {
		for _, n := range []int{0, 1, MaxPayload - 1, MaxPayload, MaxPayload + 1, 5*MaxPayload + 3} {
			server, client := newPeers(t, id)
			text := payload(n)
			records := server.Seal([]byte("before"), text)
			count := (n + MaxPayload - 1) / MaxPayload
			if len(records) != len("before")+n+count*overhead || server.write.seq != uint64(count) {
				t.Errorf("%d bytes in %d records are %d bytes", n, server.write.seq, len(records))
			}
			records, found := bytes.CutPrefix(records, []byte("before"))
			if plain := mustOpen(t, client, records); !found || !bytes.Equal(plain, text) {
				t.Errorf("%d bytes came as %d", n, len(plain))
			}
		}
	}
}

func TestRecordsHaveAtMostAsMuchPayloadAsAllowed(t *testing.T) {
	for _, suite := range allSuites {
		server, client := newPeers(t, suite)
		text := payload(10_000)
		for _, limit := range []int{63, 512, 4000, MaxPayload} {
			server.LimitPayload(limit)
			records := server.Seal(nil, text)
			for rest := records; len(rest) > 0; {
				n := HeaderLen + BodyLen(rest)
				if n > limit+Overhead {
					t.Errorf("a record of %d bytes, the limit is %d", n, limit)
				}
				rest = rest[n:]
			}
			if got := mustOpen(t, client, records); !bytes.Equal(got, text) {
				t.Errorf("limit %d: another text arrived", limit)
			}
		}
	}
}

func TestTheMessagesOfAHandshakeAreDivided(t *testing.T) {
	secret := payload(32)
	state := func() *State {
		s, err := New(Secrets{tls.TLS_AES_128_GCM_SHA256, secret, secret})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	original, divider, receiver := state(), state(), state()
	divider.LimitPayload(511)
	for _, n := range []int{100, 3000, 511, 36} {
		record := original.seal(nil, typeHandshake, payload(n))
		divided, ok := divider.Divide(nil, record)
		if !ok {
			t.Fatalf("a message of %d bytes is not divided", n)
		}
		var got []byte
		for len(divided) > 0 {
			size := HeaderLen + BodyLen(divided)
			plain, err := receiver.readCipher().open(nil, &receiver.read, divided[:size])
			if err != nil || len(plain) > 512 {
				t.Fatalf("a record of %d bytes, %v", size, err)
			}
			receiver.read.seq++
			typ, content := receiver.splitInner(plain)
			if typ != typeHandshake {
				t.Errorf("type %d", typ)
			}
			got, divided = append(got, content...), divided[size:]
		}
		if !bytes.Equal(got, payload(n)) {
			t.Errorf("a message of %d bytes arrives as %d others", n, len(got))
		}
	}
	other, _ := newPeers(t, tls.TLS_AES_128_GCM_SHA256)
	if out, ok := divider.Divide(nil, other.Seal(nil, []byte("x"))); ok || len(out) > 0 {
		t.Error("a record under another secret was divided")
	}
}
