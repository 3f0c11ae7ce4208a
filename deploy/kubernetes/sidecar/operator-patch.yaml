# The additions of workload-patch.yaml for the operator's EMQX resource. A merge patch would replace its lists, so this one appends.
- op: add
  path: /spec/coreTemplate/spec/initContainers/-
  value:
    name: mqedge
    image: mqedge:latest
    imagePullPolicy: IfNotPresent
    restartPolicy: Always
    args: [run, -c, /etc/mqedge/mqedge.yaml]
    ports:
      - {name: mqedge-admin, containerPort: 9901}
    startupProbe:
      httpGet: {path: /livez, port: 9901}
      periodSeconds: 1
      timeoutSeconds: 10
      failureThreshold: 180
    livenessProbe:
      httpGet: {path: /livez, port: 9901}
      periodSeconds: 10
      timeoutSeconds: 10
      failureThreshold: 18
    resources:
      requests: {cpu: 50m, memory: 48Mi}
      limits: {memory: 256Mi}
    securityContext:
      runAsNonRoot: true
      runAsUser: 65532
      runAsGroup: 65532
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}
      seccompProfile: {type: RuntimeDefault}
    volumeMounts:
      - {name: mqedge-config, mountPath: /etc/mqedge, readOnly: true}
      - {name: mqedge-state, mountPath: /var/lib/mqedge}
      - {name: mqedge-admin, mountPath: /secrets/admin, readOnly: true}
      - {name: mqedge-api, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
- op: add
  path: /spec/coreTemplate/spec/env/-
  value: {name: EMQX_EXHOOK__SERVERS__1__NAME, value: hooks}
- op: add
  path: /spec/coreTemplate/spec/env/-
  value: {name: EMQX_EXHOOK__SERVERS__1__URL, value: "http://127.0.0.1:9000"}
- op: add
  path: /spec/coreTemplate/spec/env/-
  value: {name: EMQX_EXHOOK__SERVERS__1__REQUEST_TIMEOUT, value: 5s}
- op: add
  path: /spec/coreTemplate/spec/env/-
  value: {name: EMQX_EXHOOK__SERVERS__1__FAILED_ACTION, value: deny}
- op: add
  path: /spec/coreTemplate/spec/env/-
  value: {name: EMQX_EXHOOK__SERVERS__1__AUTO_RECONNECT, value: 2s}
- op: add
  path: /spec/coreTemplate/spec/extraVolumes/-
  value: {name: mqedge-config, configMap: {name: mqedge-sidecar}}
- op: add
  path: /spec/coreTemplate/spec/extraVolumes/-
  value: {name: mqedge-state, emptyDir: {}}
- op: add
  path: /spec/coreTemplate/spec/extraVolumes/-
  value: {name: mqedge-admin, secret: {secretName: mqedge-admin, defaultMode: 0444}}
- op: add
  path: /spec/coreTemplate/spec/extraVolumes/-
  value:
    name: mqedge-api
    projected:
      sources:
        - serviceAccountToken: {path: token}
        - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
        - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
