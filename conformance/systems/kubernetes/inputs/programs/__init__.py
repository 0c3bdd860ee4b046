"""Runs Helm, kustomize and git without a network, and tells whether they work on this machine."""
