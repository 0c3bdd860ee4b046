"""The facts of all logs are merged into one history of versions for each object."""

from kubeproof._moved import forward_names

__getattr__ = forward_names(f"{__name__}.history")
