# A creation fails, and gives back what it has reserved of a quota.
system: control-plane
options: {cluster: failed-creation, without: failed_creations_stay_counted}
expected: holds
refines: [admission]
distinct:
  - {size: {}, states: 3, since: 1.34}
