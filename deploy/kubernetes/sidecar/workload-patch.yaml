# For a StatefulSet or a Deployment: the target in kustomization.yaml replaces kind and name.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: emqx
spec:
  template:
    spec:
      initContainers:
        - name: mqedge
          image: mqedge:latest
          imagePullPolicy: IfNotPresent
          restartPolicy: Always # a sidecar: up before EMQX asks for its hooks, and ended after EMQX
          args: [run, -c, /etc/mqedge/mqedge.yaml]
          ports:
            - {name: mqedge-admin, containerPort: 9901}
          startupProbe: # EMQX starts after this; not /readyz, or EMQX would not start while no hook server is there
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
      containers:
        - name: emqx
          env:
            - {name: EMQX_EXHOOK__SERVERS__1__NAME, value: hooks}
            - {name: EMQX_EXHOOK__SERVERS__1__URL, value: "http://127.0.0.1:9000"}
            - {name: EMQX_EXHOOK__SERVERS__1__REQUEST_TIMEOUT, value: 5s}
            - {name: EMQX_EXHOOK__SERVERS__1__FAILED_ACTION, value: deny}
            - {name: EMQX_EXHOOK__SERVERS__1__AUTO_RECONNECT, value: 2s}
      volumes:
        - name: mqedge-config
          configMap: {name: mqedge-sidecar}
        - name: mqedge-state
          emptyDir: {}
        - name: mqedge-admin
          secret: {secretName: mqedge-admin, defaultMode: 0444} # the pod may have no fsGroup
        - name: mqedge-api # a token for the sidecar, even if the pod has automountServiceAccountToken: false
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
