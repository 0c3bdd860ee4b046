"""Reads manifests and dumps of clusters, for `kubeproof manifests`, `schedule` and `serve --apply`.

documents   a text in JSON or YAML -> values with their lines
files       files, folders and lists -> objects
rendering   charts and kustomizations -> commands -> texts
decoding    objects -> those of built-in kinds, with their defaults
admission   an API server that validates them
"""
