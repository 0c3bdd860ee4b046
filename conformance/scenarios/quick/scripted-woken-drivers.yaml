# Claims precede their nodes or their class. One grows, and is deleted while attached. An instance changes its address.
system: scripted
options: {script: woken-drivers}
expected: holds
distinct:
  - {size: {}, states: 49, since: 1.34}
