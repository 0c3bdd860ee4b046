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
  sweep.is_named:
    says: The controller deletes a Secret when another account is removed than the one that it names.
    file: *log
    changes: [{line: 12, drop: true}, {line: 13, move_after: 14, replace: {"T12:21:13": "T12:21:17"}, end: true}]
  create_account.new_uid:
    says: An account is created again with the UID of the removed one.
    file: *log
    changes: [{line: 4, copy_after: 13, replace: {'"442"': '"467"', "T12:21:00": "T12:21:15"}, end: true}]
  create_account.name_is_free:
    says: A second account is created under a name that is taken.
    file: *log
    changes:
      - {line: 4, copy_after: 6, replace: {'"442"': '"443"', ad67c540: be78d651}, end: true}
  create_default.new_uid:
    says: The default account is created again with the UID of the removed one.
    file: *log
    changes: [{line: 3, copy_after: 14, replace: {'"437"': '"470"', "T12:20:57": "T12:21:17"}, end: true}]
  create_default.name_is_free:
    says: The controller creates a second default account beside the first.
    file: *log
    changes: [{line: 3, copy_after: 3, replace: {'"437"': '"438"', 4aa7acf4: 5bb8bd05}, end: true}]
  remove_account.exists:
    says: A deletion removes an account that was never created, while another has its name.
    file: *log
    changes: [{lines: [5, 11], drop: true}, {line: 12, replace: {'"465"': '"443"', ad67c540: be78d651}, end: true}]
  create_secret.new_uid:
    says: A Secret is created again with the UID of the removed one.
    file: *log
    changes: [{line: 9, copy_after: 11, replace: {'"456"': '"462"', "T12:21:08": "T12:21:12"}, end: true}]
  fill.exists:
    says: A Secret gets its token after its removal.
    file: *log
    environment: true
    changes:
      - {line: 10, move_after: 11, replace: {'"457"': '"462"', "T12:21:08": "T12:21:12"}, end: true}
unseen:
  - names: [miss_removal, give_up]
    because: No log shows that a controller misses an event, or drops a key.
  - names: [restart, find_default, keep, observe_removal.only_once]
    because: They change only the queues and the caches of the controllers.
  - names: [look_up.was_created]
    because: A look-up names an account. Only the deletion of a Secret, which was therefore created, tells for which it was.
