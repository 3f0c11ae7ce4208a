# The same as ../operator for EMQX's operator 3.0, which serves only v3beta1 and takes EMQX's configuration as YAML.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../operator
patches:
  - target: {group: apps.emqx.io, kind: EMQX}
    patch: |
      - {op: replace, path: /apiVersion, value: apps.emqx.io/v3beta1}
      - op: replace
        path: /spec/config
        value:
          roots:
            listeners:
              tcp: {default: {bind: "0.0.0.0:1883", proxy_protocol: true}}
              ws: {default: {bind: "0.0.0.0:8083", proxy_protocol: true}}
