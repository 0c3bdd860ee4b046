# The victim of a preemption is replaced by a pod of the same name and a higher priority.
# Kubernetes deletes a victim by its name, so the preemption may hit the successor: a hazard.
system: scripted
options: {script: replaced-victim, races: true}
expected: holds
distinct:
  - {size: {}, states: 37, since: 1.34}
