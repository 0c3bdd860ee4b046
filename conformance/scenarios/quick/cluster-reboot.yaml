# A pod is deleted while its kubelet restarts or its machine reboots, and stays while its containers run.
system: control-plane
options: {cluster: rebooted-node}
expected: holds
refines: [kubelets]
distinct:
  - {size: {}, states: 193, since: 1.34}
