apiVersion: v1
kind: Pod
metadata: {name: clients}
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 1800 # ends the load if the test is interrupted
  containers:
    - name: clients
      image: WORKLOAD_IMAGE
      imagePullPolicy: IfNotPresent
      args: [clients, CLIENT_ARGS]
      resources: {requests: {cpu: 50m}}
      volumeMounts: [{name: tls, mountPath: /tls}]
  volumes:
    - name: tls
      secret: {secretName: mqedge-tls, optional: true}
