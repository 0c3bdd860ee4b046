# The check for unapplied changes does not know the newer form of changes.
system: raft
size: {members: 3, terms: 2, changes: 1, slow_applies: 3, messages: 3}
options: {remove: true, as_v2: true, elected: true}
bugs: [unapplied_check_ignores_v2]
expected: violated
property: campaigns_by_the_newest_membership
distinct:
  - {size: {}, states: 814}
bug:
  effect: a member campaigns with an outdated membership
  refused_by: {membership: campaign.no_unapplied_change}
