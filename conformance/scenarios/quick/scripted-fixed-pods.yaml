# Updates of pods loosen their gates, selectors, tolerations and deadlines, and bring terminated containers back.
system: scripted
options: {script: fixed-pods}
expected: holds
distinct:
  - {size: {}, states: 20, since: 1.34}
