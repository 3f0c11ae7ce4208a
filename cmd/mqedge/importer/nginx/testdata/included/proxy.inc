proxy_timeout 10m; proxy_protocol on;
