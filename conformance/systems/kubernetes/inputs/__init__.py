"""Reads Kubernetes manifests and dumps of clusters, for `kubeproof manifests`, `schedule` and `serve --apply`.

Every object keeps its file and line, so that errors and findings can point to the source. Each folder imports only those that
follow it here:

    mending/       fills in or repairs what an incomplete input lacks, so that the rest can be checked
    gitops/        follows Flux and Argo CD to the applications that they deploy
    repository/    finds the charts, overlays and plain manifests of a repository
    rendering/     runs Helm or kustomize, and traces their output back to the repository
    kustomize/     prepares a kustomization
    helm/          prepares a chart and its values
    remote/        downloads what these refer to
    programs/      runs a program without a network
    custom_kinds/  replaces custom objects by the built-in ones that their operators create
    applying/      works out what a cluster makes of the objects
    decoding/      decodes the built-in kinds, and applies their defaults
    parsing/       parses JSON or YAML into objects with their lines
"""
