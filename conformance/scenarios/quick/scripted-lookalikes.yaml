# Secrets and a claim resemble tokens and the claim of an ephemeral volume. A token's account is observed late.
system: scripted
options: {script: lookalikes}
expected: holds
distinct:
  - {size: {}, states: 33, since: 1.34}
