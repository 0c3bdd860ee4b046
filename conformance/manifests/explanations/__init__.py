"""Turns the findings of `kubeproof manifests` into reports that a user can act on.

`results` is the entry point: it runs the exploration and builds a `Result` for each event. For each violation:

- `narratives` tells the counterexample in a few sentences.
- `remedies` and the `*_remedies` modules propose changes to the manifests, which `suggestions` verifies by exploring again.
  `patches`, `owners` and `values` express them as patches, fields of custom resources, or Helm values.
- `inherited` checks whether the deployed version already had the violation.
- `runs` writes and replays it as a Run file, whose format is registered in `formats`.
"""

SYSTEM = "manifests"
