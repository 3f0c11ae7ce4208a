# A patch for the StatefulSet of EMQX's own Helm chart, which has no values for these fields. See ../README.md.
spec:
  template:
    spec:
      terminationGracePeriodSeconds: 120 # preStop, then time for EMQX and a sidecar to stop
      containers:
        - name: emqx
          # containerd 2 allows 1,024 open files, and so about 1,000 clients, unless the container raises its own limit.
          args: [sh, -c, 'ulimit -n $(ulimit -Hn); exec /opt/emqx/bin/emqx foreground']
          lifecycle: # EMQX keeps serving while the edges move its clients over drain.over, which is 60 s
            preStop: {exec: {command: [sleep, "70"]}}
