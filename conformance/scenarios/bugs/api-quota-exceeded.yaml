# Two API servers count usage on their own, and both accept the last object.
system: control-plane
options: {cluster: quota}
bugs: [quota_usage_overwritten]
expected: violated
property: quota_is_kept
distinct:
  - {size: {}, states: 7, release: 1.36}
bug:
  effect: an object is created beyond the ResourceQuota
  refused_by: {admission: write.quota_is_charged}
