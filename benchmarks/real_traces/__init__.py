"""How the specifications `raft` and `election` compare with the rules on real traces: compare|plant FOLDER [COUNT [SEED]].

FOLDER has the recordings of tests/recordings/README.md.

- `compare` checks each recording with and without `--spec`, and prints both verdicts (comparison.py).
- `plant` makes COUNT wrong and COUNT right variants for each specification at random, and prints how many of the wrong ones are
  flagged, and how many of the right ones are left alone (raft_variants.py, lease_variants.py).
"""
