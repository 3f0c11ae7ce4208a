# The .deb and .rpm packages. deploy/release adds version and architecture, and the files that `make install` puts below /usr.
name: mqedge
section: net
priority: optional
maintainer: The mqedge authors
homepage: https://github.com/mqedge/mqedge
license: Apache-2.0
description: |-
  load balancer for EMQX clusters
  mqedge terminates TLS, spreads MQTT clients over the nodes of a cluster, and
  passes their addresses on by PROXY protocol. Upgrades keep connections open.
recommends: [ca-certificates]

contents:
  - {dst: /etc/mqedge, type: dir}
  - {dst: /usr/share/mqedge, type: dir}
  - {dst: /usr/share/doc/mqedge, type: dir}
  - {dst: /etc/mqedge/mqedge.yaml, type: config|noreplace, src: deploy/packages/mqedge.yaml, file_info: {mode: 0644}}

scripts:
  postinstall: deploy/packages/postinstall
  preremove: deploy/packages/preremove
  postremove: deploy/packages/postremove

# For useradd, the kill of ExecReload=, and the libraries of the program. certs/rsasign loads the same versions of libcrypto.
overrides:
  deb:
    depends: [passwd, procps, libc6, libssl3t64 | libssl3 | libssl4 | libssl1.1]
  rpm:
    depends:
      - /usr/sbin/useradd
      - /usr/bin/kill
      - libc.so.6()(64bit)
      - (libcrypto.so.3()(64bit) or libcrypto.so.4()(64bit) or libcrypto.so.1.1()(64bit))

rpm:
  buildhost: localhost # the real name would differ between builds
