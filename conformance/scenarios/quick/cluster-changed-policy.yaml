# An owner is deleted with the policy Orphan and then in the foreground, so its dependent may be collected after all.
system: control-plane
options: {cluster: changed-policy}
expected: holds
refines: [ownership]
distinct:
  - {size: {}, states: 60, since: 1.34}
