"""The specification language: all that a file for `kubeproof prove FILE.py` imports. docs/reference/language.md lists it."""

from kubeproof.models.logic import *  # noqa: F403
from kubeproof.models.logic import __all__ as __all__
