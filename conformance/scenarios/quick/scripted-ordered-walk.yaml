# An ordered StatefulSet gets new templates, sizes, strategies and policies, while its pods terminate and fail.
system: scripted
options: {script: ordered-walk}
expected: holds
distinct:
  - {size: {}, states: 712, since: 1.34}
  - {size: {}, states: 728, since: 1.37}
