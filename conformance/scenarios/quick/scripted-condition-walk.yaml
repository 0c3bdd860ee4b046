# A node gets and loses problems, is cordoned, and gets a user's taint, while the controller observes that late.
system: scripted
options: {script: condition-walk}
expected: holds
distinct:
  - {size: {}, states: 125, release: 1.34}
  - {size: {}, states: 125, release: 1.36}
  - {size: {}, states: 125, release: 1.37}
  - {size: {}, states: 123, release: mixed}
