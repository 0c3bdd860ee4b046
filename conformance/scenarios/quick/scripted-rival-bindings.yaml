# A pod is assumed on one node, and another scheduler binds it to the other. It takes only the capacity of its real node.
system: scripted
options: {script: rival-bindings, errors: true}
expected: holds
distinct:
  - {size: {}, states: 34, release: 1.34}
  - {size: {}, states: 35, since: 1.36}
