# A pod is deleted by force, and its successor of the same name starts while the old containers still run.
system: control-plane
options: {cluster: forced-identity}
expected: violated
property: one_of_a_name
distinct:
  - {size: {}, states: 180, release: 1.36}
bug:
  effect: two pods of the same name run
  reference: "k8s.io/docs, force-delete-stateful-set-pod"
  control: {cluster: replaced-identity}
  refused_by: {kubelets: confirm.containers_have_stopped}
