# A load rises and falls, briefly and for long, under windows and policies. One of two metrics is missing for a while.
system: scripted
options: {script: autoscaling-policies}
expected: holds
distinct:
  - {size: {}, states: 100, since: 1.34}
