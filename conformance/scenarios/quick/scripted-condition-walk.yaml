# A node gets and loses problems, is cordoned, and gets a user's taint, while the controller observes that late.
system: scripted
options: {script: condition-walk}
expected: holds
distinct:
  - {size: {}, states: 125, since: 1.34}
