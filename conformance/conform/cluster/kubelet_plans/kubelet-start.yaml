# A kubelet reports the phase, the addresses and the containers of a pod that it has started.
setup:
- {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: web}], terminationGracePeriodSeconds: 1}}
steps:
- wait: 1
  assert: >-
    objects("pods").exists(p, p.status.phase == "Running"
    && has(p.status.podIP) && has(p.status.hostIP) && has(p.status.startTime)
    && p.status.containerStatuses.exists(c, c.ready && has(c.state.running)))
