# Objects of many kinds get a patch of their status through the object, and one of their spec through the subresource.
system: scripted
options: {script: statuses}
expected: holds
distinct:
  - {size: {}, states: 49, since: 1.34}
