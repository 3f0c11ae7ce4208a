package translate_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// The CONNECT packets of clients with a clean session.
const (
	connect31  = "\x10\x0f\x00\x06MQIsdp\x03\x02\x00\x3c\x00\x01c"
	connect311 = "\x10\x0d\x00\x04MQTT\x04\x02\x00\x3c\x00\x01c"
	bridge311  = "\x10\x0d\x00\x04MQTT\x84\x02\x00\x3c\x00\x01c"
	connect5   = "\x10\x0e\x00\x04MQTT\x05\x02\x00\x3c\x00\x00\x01c"
)

// persistent5 is the CONNECT of a client with a will, whose session outlives its connection by a minute.
var persistent5 = string(testmqtt.Login{Level: 5, ClientID: "c", Will: true, Properties: []byte{0x11, 0, 0, 0, 60}}.Packet())

func translatorOf(t testing.TB, connect string, webSocket bool) *translate.Translator {
	t.Helper()
	_, tr := translate.Settings{Grace: 2, Translate: true}.Prepare([]byte(connect), webSocket)
	if tr == nil {
		t.Fatalf("%q gets no translator", connect)
	}
	return tr
}

// inPieces translates input in pieces of the sizes that next returns. If saving is set, each piece goes to a translator that was saved and restored.
func inPieces(t testing.TB, tr *translate.Translator, fromClient, saving bool, input []byte, next func() int) (out []byte, err error) {
	for len(input) > 0 && err == nil {
		n := min(next(), len(input))
		piece, translateNext := slices.Clone(input[:n]), tr.FromServer
		if fromClient {
			translateNext = tr.FromClient
		}
		var more []byte
		more, err = translateNext(nil, piece)
		out, input = append(out, more...), input[n:]
		clear(piece) // The relay uses its buffer again.
		if tr.Buffered() > 2*translate.MaxHeld {
			t.Fatalf("%d bytes are held", tr.Buffered())
		}
		if saving {
			encoded, failure := json.Marshal(tr.Save())
			var saved translate.Saved
			must.Succeed(t, errors.Join(failure, json.Unmarshal(encoded, &saved)))
			tr = saved.Restore()
		}
	}
	return out, err
}

func always(n int) func() int { return func() int { return n } }

func TestSinglePackets(t *testing.T) {
	const fromClient, fromServer = true, false
	for name, c := range map[string]struct {
		connect    string
		fromClient bool
		in, want   string
		err        error
	}{
		"options of MQTT 5 are cleared":    {connect311, fromClient, "\x82\x06\x00\x01\x00\x01t\x0d", "\x82\x07\x00\x01\x00\x00\x01t\x01", nil},
		"a bridge keeps the retain flag":   {bridge311, fromClient, "\x82\x06\x00\x01\x00\x01t\x01", "\x82\x07\x00\x01\x00\x00\x01t\x09", nil},
		"a long acknowledgement":           {connect311, fromClient, "\xc0\x00\x40\x03\x00\x01\x00", "\xc0\x00", translate.ErrMalformed},
		"a topic beyond its packet":        {connect311, fromClient, "\x30\x03\x00\x02t", "", translate.ErrMalformed},
		"a packet that cannot grow":        {connect311, fromClient, "\x30\xff\xff\xff\x7f\x00\x01t", "", translate.ErrMalformed},
		"a length of five bytes":           {connect311, fromClient, "\x30\x80\x80\x80\x80\x00", "", translate.ErrMalformed},
		"AUTH":                             {connect311, fromClient, "\xf0\x00", "", translate.ErrMalformed},
		"DISCONNECT":                       {connect311, fromClient, "\xe0\x00", "\xe0\x00", nil},
		"DISCONNECT with a reason in 3.1":  {connect31, fromClient, "\xe0\x01\x04", "", translate.ErrMalformed},
		"DISCONNECT of MQTT 5":             {connect5, fromClient, "\xe0\x01\x00", "\xe0\x01\x00", nil},
		"the same repeats an expiry of 0":  {connect5, fromClient, "\xe0\x07\x00\x05\x11\x00\x00\x00\x00", "\xe0\x07\x00\x05\x11\x00\x00\x00\x02", nil},
		"a client ends its own session":    {persistent5, fromClient, "\xe0\x07\x00\x05\x11\x00\x00\x00\x00", "\xe0\x07\x00\x05\x11\x00\x00\x00\x00", nil},
		"it ends it with the will":         {persistent5, fromClient, "\xe0\x07\x04\x05\x11\x00\x00\x00\x00", "\xe0\x07\x04\x05\x11\x00\x00\x00\x02", nil},
		"DISCONNECT with the will":         {connect5, fromClient, "\xe0\x01\x04", "\xe0\x01\x04", nil},
		"the same with an expiry of 0":     {connect5, fromClient, "\xe0\x07\x04\x05\x11\x00\x00\x00\x00", "\xe0\x07\x04\x05\x11\x00\x00\x00\x02", nil},
		"DISCONNECT keeps its properties":  {connect5, fromClient, "\xe0\x0b\x00\x09\x1f\x00\x01x\x11\x00\x00\x00\x00", "\xe0\x0b\x00\x09\x1f\x00\x01x\x11\x00\x00\x00\x02", nil},
		"DISCONNECT with bad properties":   {connect5, fromClient, "\xe0\x03\x00\x01\x7f", "\xe0\x03\x00\x01\x7f", nil},
		"other packets of MQTT 5":          {connect5, fromClient, "\x30\x06\x00\x01t\x00\xe0\x00", "\x30\x06\x00\x01t\x00\xe0\x00", nil},
		"the endpoint's packets in MQTT 5": {connect5, fromServer, "\xe0\x01\x8e", "\xe0\x01\x8e", nil},
		"CONNACK":                          {connect311, fromServer, "\x20\x06\x01\x00\x03\x21\x00\x20", "\x20\x02\x01\x00", nil},
		"CONNACK in 3.1":                   {connect31, fromServer, "\x20\x03\x01\x00\x00", "\x20\x02\x01\x00", nil},
		"a wrong password":                 {connect311, fromServer, "\x20\x03\x00\x86\x00", "\x20\x02\x00\x04", nil},
		"a ban":                            {connect311, fromServer, "\x20\x03\x00\x8a\x00", "\x20\x02\x00\x05", nil},
		"a busy node":                      {connect311, fromServer, "\x20\x03\x00\x89\x00", "\x20\x02\x00\x03", nil},
		"the endpoint's DISCONNECT":        {connect311, fromServer, "\xd0\x00\xe0\x02\x8e\x00\xd0\x00", "\xd0\x00", io.EOF},
		"the same before its reason code":  {connect311, fromServer, "\xe0\x02", "", nil},
		"the endpoint's AUTH":              {connect311, fromServer, "\xf0\x00", "", translate.ErrMalformed},
		"properties beyond their packet":   {connect311, fromServer, "\x30\x04\x00\x01t\x01", "", translate.ErrMalformed},
	} {
		for _, size := range []int{1, 3, 1000} {
			got, err := inPieces(t, translatorOf(t, c.connect, false), c.fromClient, true, []byte(c.in), always(size))
			if string(got) != c.want || !errors.Is(err, c.err) {
				t.Errorf("%s, in pieces of %d: got %q, %v; want %q, %v", name, size, got, err, c.want, c.err)
			}
		}
	}
}

// randomPacket returns a packet with everything that MQTT 5 allows its sender, or only with what MQTT 3.1.1 allows if plain is set. Both have the
// same content for the same seed.
func randomPacket(seed uint64, fromClient, plain bool) packets.Packet {
	r := rand.New(rand.NewPCG(seed, 0))
	text := func() string { return strings.Repeat("t", 1+r.IntN([]int{3, 130, 17_000, 65_535}[r.IntN(20)/6])) }
	kinds := []byte{packets.Publish, packets.Publish, packets.Puback, packets.Pubrec, packets.Pubrel, packets.Pubcomp, packets.Suback, packets.Pingresp}
	if fromClient {
		kinds = append(kinds[:6], packets.Subscribe, packets.Pingreq)
	}
	pk := codec.New(kinds[r.IntN(len(kinds))], uint16(1+r.IntN(65535)))
	extra := packets.Properties{User: []packets.UserProperty{{Key: "k", Val: text()}}}
	switch pk.FixedHeader.Type {
	case packets.Publish:
		pk.TopicName, pk.Payload = text(), []byte(text()[1:])
		pk.FixedHeader.Qos, pk.FixedHeader.Retain = byte(r.IntN(3)), r.IntN(2) == 0
	case packets.Subscribe:
		for range 1 + r.IntN(3) {
			pk.Filters = append(pk.Filters, packets.Subscription{Filter: text(), Qos: byte(r.IntN(3))})
		}
	case packets.Suback:
		if pk.ReasonCodes = []byte{0, 2, 0x87}; plain {
			pk.ReasonCodes[2] = 0x80
		}
	case packets.Puback, packets.Pubrec:
		if !plain {
			pk.ReasonCode = 0x87
		}
	}
	if !plain && r.IntN(2) == 0 {
		pk.Properties = extra
	}
	return pk
}

// Another codec encodes the same packets in both versions. The translation of one must be the other, however the bytes are divided.
func TestRandomStreamsEqualTheirEncodingInTheOtherVersion(t *testing.T) {
	for seed := range uint64(200) {
		r, fromClient := rand.New(rand.NewPCG(seed, 1)), seed%2 == 0
		var old, v5 bytes.Buffer
		for range 20 {
			content := r.Uint64()
			must.Succeed(t, codec.Write(&old, 4, randomPacket(content, fromClient, true)))
			must.Succeed(t, codec.Write(&v5, 5, randomPacket(content, fromClient, fromClient)))
		}
		in, want := v5.Bytes(), old.Bytes()
		if fromClient {
			in, want = want, in
		}
		tr := translatorOf(t, connect311, false)
		got, err := inPieces(t, tr, fromClient, seed%20 < 2, in, func() int { return 1 + r.IntN([]int{3, 300, 30_000}[r.IntN(3)]) })
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d: %d bytes differ from the %d expected: %v", seed, len(got), len(want), err)
		}
		if seed%20 >= 2 && tr.Buffered() != 0 {
			t.Fatalf("seed %d: %d bytes are held between packets", seed, tr.Buffered())
		}
	}
}

func TestAWebSocketKeepsItsControlFramesAroundARewrittenDisconnect(t *testing.T) {
	const ping, closing = "\x89\x81\x00\x00\x00\x00p", "\x88\x80\x01\x02\x03\x04"
	in := slices.Concat(ws.AppendClientFrame(nil, []byte("\xc0\x00\xe0")), []byte(ping), ws.AppendClientFrame(nil, []byte("\x07\x00\x05\x11\x00\x00\x00\x00")), []byte(closing))
	for size := 1; size <= len(in); size++ {
		got, err := inPieces(t, translatorOf(t, connect5, true), true, true, in, always(size))
		payload, pongs, open := ws.NewDecoder(true).Decode(got)
		if err != nil || string(payload) != "\xc0\x00\xe0\x07\x00\x05\x11\x00\x00\x00\x02" || string(pongs) != "\x8a\x01p" || open || !bytes.HasSuffix(got, []byte(closing)) {
			t.Fatalf("in pieces of %d: %q has the payload %q and the pongs %q: %v", size, got, payload, pongs, err)
		}
	}
	const text = "\x81\x81\x00\x00\x00\x00x"
	if got, _ := inPieces(t, translatorOf(t, connect5, true), true, true, []byte(text), always(2)); string(got) != text {
		t.Errorf("an invalid frame has become %q", got)
	}
}

// Whatever the bytes are, the result does not depend on how they are divided.
func FuzzTranslator(f *testing.F) {
	f.Add([]byte("\x32\x07\x00\x01t\x00\x01\x00x\x82\x06\x00\x01\x00\x01t\x01\xa2\x05\x00\x01\x00\x01t\xe0\x00"), uint8(1))
	f.Add([]byte("\x20\x03\x00\x00\x00\x90\x05\x00\x01\x00\x87\x01\xb0\x04\x00\x01\x00\x00\xe0\x07\x04\x05\x11\x00\x00\x00\x00"), uint8(3))
	testfuzz.Fuzz(f, func(t *testing.T, in []byte, size uint8) {
		for _, connect := range []string{connect311, connect5} {
			for _, fromClient := range []bool{true, false} {
				want, wantErr := inPieces(t, translatorOf(t, connect, false), fromClient, false, in, always(len(in)))
				got, err := inPieces(t, translatorOf(t, connect, false), fromClient, false, in, always(int(size)+1))
				if !bytes.Equal(got, want) || (err == nil) != (wantErr == nil) {
					t.Fatalf("in pieces: %q, %v; at once: %q, %v", got, err, want, wantErr)
				}
			}
		}
		_, _ = inPieces(t, translatorOf(t, connect5, true), true, false, in, always(int(size)+1))
	})
}

func TestTranslatingAMessageDoesNotAllocate(t *testing.T) {
	tr, dst := translatorOf(t, connect311, false), make([]byte, 0, 64)
	up, down := []byte("\x32\x06\x00\x01t\x00\x01x"), []byte("\x32\x07\x00\x01t\x00\x01\x00x")
	if n := testing.AllocsPerRun(100, func() {
		_, _ = tr.FromClient(dst, up)
		_, _ = tr.FromServer(dst, down)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// FuzzPrepare checks that a CONNECT which is changed still names the same client, and has the grace.
func FuzzPrepare(f *testing.F) {
	f.Add([]byte(connect311))
	f.Add([]byte(connect5))
	f.Add(testmqtt.Login{Level: 3, ClientID: "dev", Username: "me", Persistent: true, Will: true}.Packet())
	f.Add([]byte("\x10\x0d\x00\x04MQTT\x04\xc6\x00\x3c\x00\x01c")) // It announces a will, but has none.
	settings := translate.Settings{Grace: 5, Translate: true, SessionExpiry: 7200}
	testfuzz.Fuzz(f, func(t *testing.T, connect []byte) {
		const limit = 4096
		before, size, err := mqtt.ParseConnect(connect, limit)
		if err != nil {
			return
		}
		changed, translator := settings.Prepare(connect[:size], false)
		if translator == nil {
			return
		}
		after, _, err := mqtt.ParseConnect(changed, 2*limit)
		fields := must.Value(mqtt.SplitConnect(connect))(t)
		mayLackItsWill := fields.Flags&mqtt.WillFlag != 0 && before.Username == ""
		if err != nil && mayLackItsWill {
			return // ParseConnect lets the broker refuse a packet that ends before its will, and the changed one is malformed too.
		}
		must.Succeed(t, err)
		sameClient := after.ClientID == before.ClientID && after.Username == before.Username && after.CleanStart == before.CleanStart
		if !sameClient || after.Level != mqtt.Level5 || after.SessionExpiry < settings.Grace {
			t.Fatalf("%+v became %+v", before, after)
		}
	})
}
