# Webhooks and a policy change ConfigMaps one after the other. Others deny Secrets and accounts, or fail in each way.
# It needs MutatingAdmissionPolicies, so it is invalid before Kubernetes 1.36.
system: scripted
options: {script: webhooks}
expected: holds
distinct:
  - {size: {}, states: 24, since: 1.36}
