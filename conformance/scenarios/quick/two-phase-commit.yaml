# A transaction manager leads resource managers through a two-phase commit.
system: two-phase-commit
size: {managers: 3}
expected: holds
distinct:  # The counts are those that Stateright pins for its version of the model.
  - {size: {managers: 3}, states: 288}
  - {size: {managers: 5}, states: 8832}
  - {size: {managers: 7}, states: 296448}
