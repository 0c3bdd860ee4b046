# Nodes leave, come back to their pods, shrink, are closed and are relabelled. A pod gets a label that another repels.
system: scripted
options: {script: changing-nodes}
expected: holds
distinct:
  - {size: {}, states: 45, since: 1.34}
