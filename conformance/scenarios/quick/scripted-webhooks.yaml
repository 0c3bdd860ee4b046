# Webhooks and a policy change ConfigMaps one after the other. Others deny Secrets and accounts, or fail in each way.
system: scripted
options: {script: webhooks}
expected: holds
distinct:
  - {size: {}, states: 24}
