# Only some of four pods report their usage. It rises and falls, and one of them is not ready.
system: scripted
options: {script: autoscaling-by-pods}
expected: holds
distinct:
  - {size: {}, states: 47, since: 1.34}
