"""Puts the costly tests into the tier `long`, by their measured processor time. tests/README.md says when and how to run it."""
