package accesslog

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestAFormatNeedsOnlyTheDetailsThatItPrints(t *testing.T) {
	for format, want := range map[string]Need{
		"json": 0, "nginx": 0, "$msec $pid $connection $proxy_protocol_port $ssl_alpn_protocol": 0,
		"$server_port $ssl_client_serial": NeedLocal | NeedCertificate,
	} {
		if got := must.Value(Compile(format))(t).needs; got != want {
			t.Errorf("%s needs %b, want %b", format, got, want)
		}
	}
}

func TestAConnectionWithoutDetailsHasNoValuesForThem(t *testing.T) {
	for _, v := range templateVariables {
		for _, r := range []*Record{{}, {Details: &Details{}, Attempts: []Attempt{{}}}} {
			if got := line(t, "$"+v.name, r); v.needs != 0 && got != "-" {
				t.Errorf("$%s is %s", v.name, got)
			}
		}
	}
}

func TestTimesAndDatesReadAsNginxWritesThem(t *testing.T) {
	r := exampleRecord()
	r.Attempts = []Attempt{{Failed: true, Lasted: 3 * time.Second}, {}, {}} // The client has moved live to the last one.
	r.Details = &Details{
		UpstreamAfter: 4 * time.Second, FirstByteTime: 20 * time.Millisecond,
		NotBefore: r.Time, NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
	}
	const want = "1773032701.000|-, 0.020, -|3.000, 57.007, -|Mar  9 05:05:01 2026 GMT|2912375"
	if got := line(t, "$msec|$upstream_first_byte_time|$upstream_session_time|$ssl_client_v_start|$ssl_client_v_remain", r); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestOverlongDetailsAreShortenedWithoutChangingThem(t *testing.T) {
	long := strings.Repeat("a", 9000)
	d := Details{Rejected: long, Subject: long, Issuer: long, Serial: long, HelloServerName: long, HelloALPN: long}
	r := &Record{Status: 400, Details: new(d)}
	f := must.Value(Compile("$ssl_client_verify $ssl_client_s_dn $ssl_client_i_dn $ssl_client_serial $ssl_preread_server_name $ssl_preread_alpn_protocols"))(t)
	if got := f.appendWithin(nil, r, 1000); len(got) > 1000 || *r.Details != d {
		t.Errorf("the line has %d bytes, and the subject %d", len(got), len(r.Details.Subject))
	}
}
