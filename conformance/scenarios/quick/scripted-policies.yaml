# Policies deny bindings, evictions and deletions, or fail. Budgets forbid evictions, and dry runs try each kind of write.
# It needs MutatingAdmissionPolicies, so it is invalid before Kubernetes 1.36.
system: scripted
options: {script: policies}
expected: holds
distinct:
  - {size: {}, states: 13, since: 1.36}
