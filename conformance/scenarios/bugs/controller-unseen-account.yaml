# A token is deleted whose service account the controller has not observed yet.
system: control-plane
options: {cluster: account-and-token}
bugs: [unseen_accounts_missing]
expected: violated
property: tokens_stay
distinct:
  - {size: {}, states: 17, release: 1.36}
bug:
  effect: the token of an existing service account is deleted
