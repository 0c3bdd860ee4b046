"""Facts are what the lines of all kinds of logs have in common: requests, versions of objects, and watch events."""

from kubeproof._moved import forward_names

__getattr__ = forward_names(f"{__name__}.facts")
