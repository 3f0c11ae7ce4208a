package record

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"math"
	"os"
	"strings"
	"testing"
)

func TestNew12RefusesWhatItCannotServe(t *testing.T) {
	good := Secrets12{
		Suite: tls.TLS_RSA_WITH_AES_128_GCM_SHA256, Master: make([]byte, 48), ClientRandom: make([]byte, 32), ServerRandom: make([]byte, 32),
	}
	if _, err := New12(good); err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(*Secrets12){
		"TLS_RSA_WITH_AES_128_CBC_SHA256 is not supported": func(s *Secrets12) { s.Suite = tls.TLS_RSA_WITH_AES_128_CBC_SHA256 },
		"TLS_AES_128_GCM_SHA256 is not supported":          func(s *Secrets12) { s.Suite = tls.TLS_AES_128_GCM_SHA256 },
		"master secret of 0 bytes":                         func(s *Secrets12) { s.Master = nil },
		"randoms of 31 and 32":                             func(s *Secrets12) { s.ClientRandom = s.ClientRandom[1:] },
		"randoms of 32 and 0":                              func(s *Secrets12) { s.ServerRandom = nil },
	} {
		secrets := good
		change(&secrets)
		if _, err := New12(secrets); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

// Each side is played by a State, which receives what the other has sent.
func TestTLS12RecordsOfOpenSSLOpen(t *testing.T) {
	file, err := os.ReadFile("testdata/openssl-tls12.txt")
	if err != nil {
		t.Fatal(err)
	}
	connections := strings.Split(string(file), "\nsuite ")[1:]
	for _, connection := range connections {
		lines := strings.Split(strings.TrimSpace("suite "+connection), "\n")
		secret := func(i int) []byte { return unhex(t, lines[i][strings.Index(lines[i], " ")+1:]) }
		secrets := Secrets12{
			Suite: binary.BigEndian.Uint16(secret(0)), Master: secret(1), ClientRandom: secret(2), ServerRandom: secret(3),
		}
		server, err := New12(secrets)
		if err != nil {
			t.Fatal(err)
		}
		secrets.Client = true
		client, err := New12(secrets)
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for _, line := range lines[4:] {
			from, text, _ := strings.Cut(line, " ")
			record, sender, receiver := unhex(t, text), client, server
			if from == "server" {
				sender, receiver = server, client
			}
			if record[0] == typeHandshake {
				if n := sender.SkipWritten(record); n != 1 {
					t.Fatalf("%d records written by the %s, want Finished", n, from)
				}
				receiver.SkipRead(1)
				continue
			}
			plain, err := receiver.Open(nil, record, new(Work))
			got[from] += string(plain)
			if err != nil {
				got[from] += err.Error()
			}
		}
		if got["client"] != "hello\nand more\nEOF" || got["server"] != "olleh\nerom dna\nEOF" {
			t.Errorf("suite %#x: received %q", secrets.Suite, got)
		}
	}
	if len(connections) != 2 {
		t.Errorf("%d connections", len(connections))
	}
}

func TestMalformedTLS12RecordsAreAnsweredWithTheirAlert(t *testing.T) {
	inner := func(content string, typ byte) func(*State) []byte {
		return func(client *State) []byte { return forge(client, append([]byte(content), typ)...) }
	}
	raw := func(b ...byte) func(*State) []byte {
		return func(*State) []byte { return b }
	}
	changed := func(at int) func(*State) []byte {
		return func(client *State) []byte {
			record := client.Seal(nil, []byte("payload"))
			record[at] ^= 1
			return record
		}
	}
	hello := inner("\x00\x00\x00\x00", typeHandshake)
	for _, test := range []struct {
		name  string
		bytes func(*State) []byte
		code  tls.AlertError
	}{
		{"change_cipher_spec", inner("\x01", 20), alertUnexpectedMessage},
		{"heartbeat", inner("x", 24), alertUnexpectedMessage},
		{"not TLS at all", raw([]byte("GET / HTTP/1.1\r\n")...), alertUnexpectedMessage},
		{"too long, by the header alone", raw(23, 3, 3, 0x41, 0x01), alertRecordOverflow},
		{"longest, but not encrypted", raw(append([]byte{23, 3, 3, 0x41, 0}, make([]byte, maxCiphertext)...)...), alertBadRecordMAC},
		{"plaintext too long", inner(string(make([]byte, MaxPayload+1)), typeApplicationData), alertRecordOverflow},
		{"no body", raw(23, 3, 3, 0, 0), alertBadRecordMAC},
		{"shorter than a nonce and a tag", raw(append([]byte{23, 3, 3, 0, 23}, make([]byte, 23)...)...), alertBadRecordMAC},
		{"type changed", func(c *State) []byte {
			record := c.Seal(nil, []byte("payload"))
			record[0] = typeAlert
			return record
		}, alertBadRecordMAC},
		{"version changed", changed(2), alertBadRecordMAC},
		{"nonce changed", changed(HeaderLen + 7), alertBadRecordMAC},
		{"body changed", changed(HeaderLen + explicitLen), alertBadRecordMAC},
		{"tag changed", changed(HeaderLen + explicitLen + 7 + tagLen - 1), alertBadRecordMAC},
		{"record lost", func(c *State) []byte {
			c.Seal(nil, []byte("lost"))
			return c.Seal(nil, []byte("next"))
		}, alertBadRecordMAC},
		{"empty alert", inner("", typeAlert), alertUnexpectedMessage},
		{"alert of one byte", inner("\x01", typeAlert), alertDecodeError},
		{"two alerts", inner("\x01\x5a\x01\x00", typeAlert), alertDecodeError},
		{"empty handshake", inner("", typeHandshake), alertUnexpectedMessage},
		{"server hello", inner("\x02\x00\x00\x01x", typeHandshake), alertUnexpectedMessage},
		{"key update", inner("\x18\x00\x00\x01\x00", typeHandshake), alertUnexpectedMessage},
		{"client hello of 64 KiB", inner("\x01\x01\x00\x00", typeHandshake), alertDecodeError},
		{"payload inside a message", func(c *State) []byte {
			return append(forge(c, 1, 0, 0, 1, typeHandshake), c.Seal(nil, []byte("x"))...)
		}, alertUnexpectedMessage},
		{"17 empty records", repeated(17, inner("", typeApplicationData)), alertUnexpectedMessage},
		{"17 warnings", repeated(17, inner("\x01\x29", typeAlert)), alertUnexpectedMessage},
		{"17 requests for renegotiation", repeated(17, hello), alertUnexpectedMessage},
	} {
		for _, size := range []int{math.MaxInt, 1} {
			server, client := newPeers(t, suites12[0])
			work := new(Work)
			plain, err := openPieces(server, test.bytes(client), work, size)
			alert := alertOf(t, err)
			if alert.Code != test.code || !alert.Sent || alert.Reason == "" || len(plain) > 0 {
				t.Errorf("%s: %q and %v, want alert %v", test.name, plain, err, test.code)
				continue
			}
			_, err = client.Open(nil, work.Reply, new(Work))
			if told := alertOf(t, err); told.Code != test.code || told.Sent {
				t.Errorf("%s: the peer is told %v", test.name, err)
			}
			checkEnded(t, server)
		}
	}
}

func TestRenegotiationIsRefusedAndTheConnectionGoesOn(t *testing.T) {
	clientHello := append([]byte{1, 0, 3, 0}, make([]byte, 0x300)...)
	for name, pieces := range map[string][][]byte{
		"HelloRequest":           {{0, 0, 0, 0}},
		"ClientHello":            {clientHello},
		"ClientHello in pieces":  {clientHello[:1], clientHello[1:3], clientHello[3:4], clientHello[4:600], clientHello[600:]},
		"two in a record":        {append(append([]byte{0, 0, 0, 0}, clientHello...), 0, 0, 0, 0)},
		"one and the next begun": {append([]byte{0, 0, 0, 0}, clientHello[:100]...), clientHello[100:]},
	} {
		server, client := newPeers(t, suites12[1])
		var records []byte
		for _, piece := range pieces {
			records = append(records, forge(client, append(bytes.Clone(piece), typeHandshake)...)...)
		}
		records = client.Seal(records, []byte("still here"))
		work := new(Work)
		plain, err := server.Open(nil, records, work)
		if err != nil || string(plain) != "still here" {
			t.Errorf("%s: %q and %v", name, plain, err)
		}
		if want := HeaderLen + explicitLen + 2 + tagLen; len(work.Reply) != want {
			t.Errorf("%s: reply of %d bytes, want one alert of %d", name, len(work.Reply), want)
		}
		alert, err := client.readCipher().open(nil, &client.read, work.Reply)
		if err != nil || !bytes.Equal(alert, []byte{levelWarning, alertNoRenegotiation}) {
			t.Errorf("%s: answered with alert %v, %v", name, alert, err)
		}
		mustOpen(t, client, append(work.Reply, server.Seal(nil, []byte("x"))...))
	}
}

func TestAWarningDoesNotEndATLS12Connection(t *testing.T) {
	server, client := newPeers(t, suites12[0])
	mustOpen(t, server, forge(client, levelWarning, alertNoRenegotiation, typeAlert))
	if plain := mustOpen(t, server, client.Seal(nil, []byte("x"))); string(plain) != "x" {
		t.Errorf("received %q", plain)
	}
	_, err := server.Open(nil, forge(client, levelFatal, 42, typeAlert), new(Work))
	if alert := alertOf(t, err); alert.Code != 42 || alert.Sent {
		t.Errorf("error %v", err)
	}
	checkEnded(t, server)
}

func TestTheLastSequenceNumberOfTLS12EndsTheConnection(t *testing.T) {
	server, client := newPeers(t, suites12[0])
	server.write.seq, client.read.seq = math.MaxUint64-1, math.MaxUint64-1
	records := server.Seal(nil, payload(3*MaxPayload))
	if n := len(server.CloseNotify(server.Seal(nil, []byte("x")))); n > 0 {
		t.Errorf("%d bytes after the last record", n)
	}
	first := HeaderLen + BodyLen(records)
	mustOpen(t, client, records[:first])
	alert, err := client.readCipher().open(nil, &client.read, records[first:])
	if err != nil || !bytes.Equal(alert, []byte{levelFatal, alertInternalError}) {
		t.Errorf("the last record is %v, %v", alert, err)
	}
}

func TestKeyUpdateIsNothingInTLS12(t *testing.T) {
	server, client := newPeers(t, suites12[0])
	server.write.seq, client.read.seq = maxSealed, maxSealed
	if n := len(server.KeyUpdate(nil, true)); n > 0 {
		t.Errorf("%d bytes", n)
	}
	if plain := mustOpen(t, client, server.Seal(nil, []byte("x"))); string(plain) != "x" {
		t.Errorf("received %q", plain)
	}
}
