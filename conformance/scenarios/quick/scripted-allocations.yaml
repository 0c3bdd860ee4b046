# A Service changes from each type to each other, also in vain and as a dry run. Each time, others want its numbers.
system: scripted
options: {script: allocations}
expected: holds
distinct:
  - {size: {}, states: 258, since: 1.34}
