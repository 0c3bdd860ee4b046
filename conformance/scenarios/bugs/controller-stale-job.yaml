# The Job controller's cache lacks the success that it has counted, so it runs that completion again.
system: scripted
release: 1.34
options: {script: stale-job}
forbid: [completions_not_exceeded]
expected: violated
property: completions_not_exceeded
distinct:
  - {size: {}, states: 13, release: 1.34}
  - {size: {}, states: 16, release: 1.36, expected: holds}
bug:
  effect: a Job starts a pod for work that is already done
  reference: "k/k#130103"
  control: {fixed: true}
  refused_by: {job: create.status_is_observed}
