"""Finds what a pull request has changed, for `kubeproof verify --base`. `base` is the entry point.

- `changed_files`, `unreached` and `checkout_faults` name the files, templates and parts of a checkout that it misses.
- `chart_tests` pairs a chart's test values, `moved` follows objects between applications, and `old_errors/` sets aside what was
  broken before.
- `affected` omits the workloads that the change cannot reach, and `unread_changes` the searches that would read nothing new.
"""
