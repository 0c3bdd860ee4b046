# A creation that fails stays counted.
system: control-plane
options: {cluster: failed-creation}
bugs: [failed_creations_stay_counted]
expected: violated
property: usage_is_right
distinct:
  - {size: {}, states: 3, release: 1.36}
bug:
  effect: a ResourceQuota counts a creation that has failed
