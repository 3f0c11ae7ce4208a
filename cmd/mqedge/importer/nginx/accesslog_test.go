package nginx

import "testing"

func TestALogFormatKeepsTheMeaningOfItsVariables(t *testing.T) {
	for _, c := range [][3]string{
		{"listen 1883;", "$server_port $ssl_client_s_dn $remote_port", "$server_port $ssl_client_s_dn $remote_port"},
		{"listen 1883;", "${mqtt_preread_clientid}x $mqtt_preread_username", "${mqtt_client_id}x $mqtt_username"},
		{"listen 1883;", "Port $Server_Port", "Port $server_port"},
		{
			"listen 1883 proxy_protocol; set_real_ip_from 10.0.0.0/8;",
			"$remote_addr $remote_port $realip_remote_addr", "$proxy_protocol_addr $proxy_protocol_port $realip_remote_addr",
		},
	} {
		wantImport(t, "stream { log_format f '"+c[1]+"'; access_log /a f; server { "+c[0]+" proxy_pass 10.0.0.1:1883; } }", c[2], "!does not support")
	}
}
