# In a small cluster no pod is preempted, since a tenth of its nodes is none.
system: control-plane
options: {cluster: small-cluster}
bugs: [small_clusters_spared]
expected: violated
property: important_pods_run
distinct:
  - {size: {}, states: 10, release: 1.36}
bug:
  effect: a pod of higher priority is left pending
