# A leader transfer makes a member campaign that has not applied a committed change.
system: raft
size: {members: 3, terms: 1, changes: 1, transfers: 1, slow_applies: 3, messages: 3}
options: {remove: true, elected: true}
bugs: [unapplied_check_skipped_for_transfer]
expected: violated
property: campaigns_by_the_newest_membership
distinct:
  - {size: {}, states: 1883}
bug:
  effect: a member campaigns with an outdated membership
  refused_by: {membership: campaign.no_unapplied_change}
