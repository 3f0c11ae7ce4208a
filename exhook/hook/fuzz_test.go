package hook

import (
	"bytes"
	"strings"
	"testing"
	"unicode"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
)

func FuzzARepairedRequestHasOnlyCompleteFields(f *testing.F) {
	f.Add(request(MessagePublish))
	f.Add(request(ClientAuthenticate))
	testfuzz.Fuzz(f, func(t *testing.T, cut []byte) {
		repaired := RepairTruncated(cut)
		if !bytes.Equal(completeFields(repaired), repaired) || len(repaired) > len(cut) {
			t.Errorf("% x became % x", cut, repaired)
		}
		if _, valid := Scan(Method{V3, MessagePublish}, cut); valid && !bytes.Equal(repaired, cut) {
			t.Errorf("the valid request % x became % x", cut, repaired)
		}
	})
}

func FuzzRedactRemovesTheClientID(f *testing.F) {
	f.Add(request(ClientAuthenticate))
	method := Method{V3, ClientAuthenticate}
	testfuzz.Fuzz(f, func(t *testing.T, request []byte) {
		fields, valid := Scan(method, request)
		id := string(fields.ClientID)
		redacted := Redact(method, request, "unknown client "+id)
		isASCII := !strings.ContainsFunc(id, func(r rune) bool { return r > unicode.MaxASCII }) // Others can match the ellipsis.
		if valid && isASCII && len(id) >= 3 && strings.Contains(redacted, id) {
			t.Errorf("%q is still in %q", id, redacted)
		}
	})
}

func FuzzParseMethod(f *testing.F) {
	f.Add(Method{V3, MessagePublish}.Path())
	f.Add("/emqx.exhook.v2.HookProvider/OnSomethingNew")
	testfuzz.Fuzz(f, func(t *testing.T, path string) {
		method, known := ParseMethod(path)
		if known && method.Path() != path || method.Version != 0 && !InService(path) {
			t.Errorf("%q is taken for %+v", path, method)
		}
	})
}
