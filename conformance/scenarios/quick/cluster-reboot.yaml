# A pod is deleted while its kubelet restarts or its machine reboots, and stays while its containers run.
system: control-plane
options: {cluster: rebooted-node}
expected: holds
refines: [kubelets]
distinct:
  - {size: {}, states: 193, release: 1.34}
  - {size: {}, states: 193, release: 1.36}
  - {size: {}, states: 193, release: 1.37}
  - {size: {}, states: 193, release: mixed}
