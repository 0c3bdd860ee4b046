# Six pods use more or less than they should. Some report nothing, are not ready, are pending, have failed or terminate.
system: scripted
options: {script: autoscaling-walk}
expected: holds
distinct:
  - {size: {}, states: 326, since: 1.34}
