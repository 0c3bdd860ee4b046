- id: kubeproof
  name: kubeproof verify
  description: Model check the manifests, operators and traces that kubeproof.toml or pyproject.toml names.
  language: python
  entry: kubeproof verify --no-shipped
  # A verdict depends on all objects together: a Deployment without the file of its budget would be a false alarm.
  pass_filenames: false
  # Deleting that file can cause a violation, too, but pre-commit's filters never match a deleted file.
  always_run: true
