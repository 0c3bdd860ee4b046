# A kubelet stops a pod that has passed its deadline, and reports it as failed.
setup:
- {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: web}], terminationGracePeriodSeconds: 1}}
steps:
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {activeDeadlineSeconds: 1}}
  assert: objects("pods").exists(p, p.status.phase == "Failed" && p.status.reason == "DeadlineExceeded")
