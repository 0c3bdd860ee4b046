# A member campaigns by a membership that it knows to be out of date: it has not applied the committed change.
system: raft
size: {members: 3, terms: 2, changes: 1, slow_applies: 3, messages: 3}
options: {remove: true, elected: true}
bugs: [campaign_with_unapplied_conf_change]
expected: violated
property: campaigns_by_the_newest_membership
distinct:
  - {size: {}, states: 814}
bug:
  effect: a member campaigns with an outdated membership
  refused_by: {membership: campaign.no_unapplied_change}
