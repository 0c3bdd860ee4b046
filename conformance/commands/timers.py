"""The default timers of a leader election, and the components that have them."""

LEASE = "15s"
RENEW = "10s"
RETRY = "2s"
CLOCK_RATIO = 1
RELEASES_LEASE = {"kube-controller-manager": False, "kube-scheduler": True}
"""Whether a component releases its Lease when it exits, with the default feature gates."""
