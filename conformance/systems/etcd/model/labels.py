"""The coverage labels of the explored model of etcd.

member.py attaches them to each step to say what has happened in it, along with the name of its event. `kubeproof explore`
counts them, and lists those that the model expects but no step has reached.
"""

RECEIVED = "received"
ASKED = "asked"
APPLIED = "applied"
ANSWERED = "answered"
CRASHED = "crashed"
PANICKED = "panicked"
