"""Prepares a kustomization for an offline build."""
