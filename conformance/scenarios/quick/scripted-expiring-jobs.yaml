# Just before they expire, one Job gets longer to live, one for ever, and one is replaced. The controller observes that late.
system: scripted
options: {script: expiring-jobs}
expected: holds
distinct:
  - {size: {}, states: 16, release: 1.34}
  - {size: {}, states: 16, release: 1.36}
  - {size: {}, states: 16, release: 1.37}
  - {size: {}, states: 16, release: mixed}
