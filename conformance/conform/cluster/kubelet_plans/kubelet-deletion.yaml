# A kubelet gives a deleted pod a terminal phase, for which a Job may wait, and leaves its finalizers to their owners.
setup:
- apiVersion: v1
  kind: Pod
  metadata: {name: web, finalizers: [example.com/hold]}
  spec: {containers: [{name: web, image: web}], terminationGracePeriodSeconds: 1}
steps:
- delete: {apiVersion: v1, kind: Pod, metadata: {name: web}}
  assert: objects("pods").exists(p, p.status.phase in ["Succeeded", "Failed"])
- patch: {apiVersion: v1, kind: Pod, metadata: {name: web, finalizers: null}}
  assert: objects("pods").size() == 0
