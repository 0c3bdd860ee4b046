"""Runs Helm and kustomize, tells their failures from errors of the input, and traces their output back to its files."""
