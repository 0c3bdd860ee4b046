"""Reads Kubernetes manifests and dumps of clusters, for `kubeproof manifests`, `schedule` and `serve --apply`.

Every object keeps its file and line, so that errors and findings can point to the source. The stages are:

    applications  kustomizations          find the charts, overlays and plain manifests of a repository
    rendering  values  locating           run Helm or kustomize, and trace their output back to the repository
    documents  yaml_bodies  helm_output   parse JSON or YAML into values with their lines
    files                                 unpack files, folders and lists into objects
    decoding  versions  fields            decode the built-in kinds, and apply their defaults
    custom  descriptions  expressions     replace custom objects by the built-in ones that kinds.toml describes
    ownership                             recognize the other custom objects that have pods
    dumps  environment  nodes             add the objects that the input lacks
    hooks  jobs  replicas  references     interpret hooks, autoscalers, and what pods refer to
    admission  merging  updates           validate objects and their updates with the reference API server
    salvage  marks  defects               read the rest of a broken file or object
    application_names                     name an application in a message
"""
