recordings:
  - files: &log audit/tokens.log.gz
    actions: [create_account, remove_account, create_secret, delete_secret, observe_removal, create_default, fill, look_up,
              delete_orphan, sweep]
guards:
  create_default.is_default:
    says: The controller creates another account than default.
    file: *log
    changes: [{line: 3, replace: {'"default"': '"other"'}}, {line: 13, end: true}]
  fill.is_named:
    says: A Secret gets the token of another account than the one that it names.
    file: *log
    changes: [{line: 5, replace: {'service-account.name":"robot"': 'service-account.name":"default"'}}, {line: 11, end: true}]
  fill.has_no_token:
    says: The controller replaces a token.
    file: *log
    changes: [{line: 5, set: {responseObject.data: {token: b2xk}}}]
  look_up.not_found: &kept
    says: The controller deletes the Secret of an account that exists.
    file: *log
    changes: [{line: 7, replace: {nobody: robot}}]
  delete_orphan.was_looked_up: *kept
  observe_removal.is_removed: *kept
  sweep.is_removed: *kept
unseen:
  - names: [restart, find_default, keep, observe_removal.only_once]
    because: They change only the queues and the caches of the controllers.
