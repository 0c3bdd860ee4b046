# Nodes with a user's taint and label join while the cloud refuses or lacks their instances. Then instances stop and go.
system: scripted
options: {script: joining-instances}
expected: holds
distinct:
  - {size: {}, states: 46, since: 1.34}
