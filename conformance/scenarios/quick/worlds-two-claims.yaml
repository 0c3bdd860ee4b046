# Two claims and a few volumes match apart from a random field or two. Some are reserved, replaced or deleted.
system: worlds
size: {worlds: 70}
options: {family: two-claims}
expected: holds
refines: [volume_binding]
distinct:
  - {size: {worlds: 70}, states: 71, since: 1.34}
