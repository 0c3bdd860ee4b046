# Lists are read in pages, with and without a selector, while objects are changed, created and deleted behind each page.
system: scripted
options: {script: pages}
expected: holds
distinct:
  - {size: {}, states: 77, since: 1.34}
