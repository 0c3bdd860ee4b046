"""Reads manifests and dumps of clusters, for `kubeproof manifests`, `schedule` and `serve --apply`.

documents   a text in JSON or YAML -> values with their lines
files       files, folders and lists -> objects
applications  a repository -> its charts, kustomizations and plain manifests
rendering   charts and kustomizations -> texts; locating finds their objects in the repository again
decoding    objects -> those of built-in kinds, with their defaults
custom      custom objects -> the built-in ones of their descriptions (kinds.toml); ownership tells which others have pods
admission   an API server that validates them
"""
