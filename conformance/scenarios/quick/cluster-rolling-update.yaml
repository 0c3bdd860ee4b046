# A Deployment gets another image, and its controller manager crashes at any moment: a pod is always available.
system: control-plane
options: {cluster: rolling-update}
expected: holds
refines: [availability]
distinct:
  - {size: {}, states: 1685, release: 1.34}
  - {size: {}, states: 1363, since: 1.36}
