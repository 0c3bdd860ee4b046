# A nominated pod whose volume claim is deleted keeps its capacity, and another one waits although a node is empty.
system: control-plane
options: {cluster: impossible-pod}
bugs: [nomination_outlives_rejection]
expected: violated
property: room_is_given_back
distinct:
  - {size: {}, states: 263, release: 1.36}
bug:
  effect: a pod that cannot run keeps capacity reserved
