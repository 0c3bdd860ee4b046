"""Shows which actions and guards of a specification real traces cover.

A proof is only about its model. An action is covered if it occurs in a recording of the real components. A guard is covered if it
alone rejects an edit of such a recording: the specification rejects the edit, and accepts it without that guard.

claims.py reads what traces/specifications/NAME.yaml claims, edits.py makes the edited traces, and checking.py checks the claims.
environment.py adds the writes about which `kubeproof check` does not decide, with the steps of the API server from
storage.py and rejections.py. replayed.py follows recorded steps of Raft members through the reference,
and step_edits.py edits them.
"""
