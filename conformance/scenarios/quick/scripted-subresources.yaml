# Bindings, evictions, scaling, reports and graceful deletions meet each other, and the replacement of their pod.
system: scripted
options: {script: subresources, races: true}
expected: holds
distinct:
  - {size: {}, states: 531, since: 1.34}
