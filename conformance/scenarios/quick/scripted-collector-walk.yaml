# Objects get owners and finalizers, and are deleted in each way and created again, while watches lag and requests fail.
system: scripted
options: {script: collector-walk}
expected: holds
distinct:
  - {size: {}, states: 347, since: 1.34}
