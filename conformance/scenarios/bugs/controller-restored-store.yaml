# The store is restored from a backup, and a controller resumes its old watches: its cache keeps pods that no longer exist.
system: control-plane
options: {cluster: restored-store}
expected: violated
property: replicas_come_back
distinct:
  - {size: {}, states: 32, release: 1.36}
bug:
  effect: a ReplicaSet is left without its pods
  reference: "k/k#118501, etcd#16028"
  control: {cluster: restored-store-noticed}
