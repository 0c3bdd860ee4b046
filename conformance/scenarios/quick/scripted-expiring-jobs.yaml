# Just before they expire, one Job gets longer to live, one for ever, and one is replaced. The controller observes that late.
system: scripted
options: {script: expiring-jobs}
expected: holds
distinct:
  - {size: {}, states: 16, since: 1.34}
