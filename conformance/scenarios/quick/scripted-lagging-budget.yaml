# Pods of three workloads are evicted while the controller observes that late. Then a workload is replaced by a namesake.
system: scripted
options: {script: lagging-budget}
expected: holds
distinct:
  - {size: {}, states: 35, since: 1.34}
