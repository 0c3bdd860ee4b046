# A Secret for a token is observed before its account, and is deleted without a lookup.
system: scripted
options: {script: default-account}
bugs: [unseen_accounts_missing]
expected: violated
property: tokens_stay
distinct:
  - {size: {}, states: 5, release: 1.36}
bug:
  effect: the token of an existing service account is deleted
  refused_by: {accounts: look_up.not_found}
