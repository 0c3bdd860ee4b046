"""Finds the files of a Helm chart and of its dependencies, and prepares the user's values for it."""
