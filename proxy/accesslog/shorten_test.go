package accesslog

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestOverlongTextsAreShortenedAndTheLineKeepsItsFields(t *testing.T) {
	const size = 7000
	long := strings.Repeat("\x01\xff\"\u202e", 10_000)
	r := &Record{
		Status: 403, Reason: "denied", MQTTClientID: "device-7", MQTTUsername: long, ServerName: long, ClientCN: long, Method: long, Host: long, Path: long,
		Error: long, Attempts: slices.Repeat([]Attempt{{Addr: "192.0.2.1:1883"}}, 1000),
	}
	before := *r
	for _, format := range []string{"json", `escape=json {"user":"$mqtt_username","uri":"$uri","id":"$mqtt_client_id","reason":"$reason"}`, `"$host $mqtt_client_id $reason"`} {
		f, err := Compile(format)
		if err != nil {
			t.Fatal(err)
		}
		line := strings.TrimPrefix(string(f.appendWithin([]byte("earlier\n"), r, size)), "earlier\n")
		if len(line) > size || !strings.Contains(line, "device-7") || !strings.Contains(line, "denied") || strings.Contains(line, "\u202e") {
			t.Errorf("%s: %d bytes: %.200q", format, len(line), line)
		}
		if strings.Contains(format, "json") && !json.Valid([]byte(line)) {
			t.Errorf("%s: invalid JSON", format)
		}
		if whole := f.appendWithin(nil, r, 0); len(whole) < len(long) {
			t.Errorf("%s: without a limit the line has %d bytes", format, len(whole))
		}
	}
	if !reflect.DeepEqual(*r, before) {
		t.Error("the record was changed")
	}
}
