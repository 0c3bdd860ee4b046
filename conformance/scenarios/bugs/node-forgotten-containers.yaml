# A pod is deleted while its kubelet is away: its containers run on.
system: control-plane
options: {cluster: restarted-kubelet}
bugs: [containers_forgotten]
expected: violated
property: containers_end
distinct:
  - {size: {}, states: 71, release: 1.36}
bug:
  effect: the containers of a deleted pod are left running
