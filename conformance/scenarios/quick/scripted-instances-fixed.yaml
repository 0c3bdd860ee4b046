# With its fixes, the cloud controller deletes no node that has an instance, although nodes are replaced and calls fail.
system: scripted
options: {script: instances, races: true, errors: true, fixed: true}
expected: holds
distinct:
  - {size: {}, states: 165, since: 1.34}
