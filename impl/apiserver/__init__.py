"""The API server: the only component of a control plane that accesses the store.

It differs from kube-apiserver in these ways, and in those of unimplemented.py:

- There are no alpha and beta versions, no priority and fairness, no metrics, no audit log, and no `attach`, `port-forward` or
  `proxy`. The only response in protobuf is that of `/openapi/v2`.
- A request body, and what a JSON patch makes of an object, has at most 200 levels instead of 10,000.
- The limit of 1.5 MiB for a stored object applies to its JSON, and a larger one is not tried again without its `managedFields`.
- The `data` of a ControllerRevision is compared as a value. kube-apiserver compares its text, and so refuses each patch unless
  that text is compact and sorted.
- A watch lasts 30 minutes by default. History is compacted after 5 to 10 minutes.
- Only `envtest` accepts client certificates and anonymous requests. There is no Node authorizer, and there are no
  `system:controller:*` roles and no Pod Security exemptions.
- A new role or CustomResourceDefinition takes effect immediately.
- The OpenAPI documents omit the paths of subresources, the parameters of reads, and the lists of built-in kinds. Version 2 also
  omits defaults, and whatever it cannot express.
- Webhooks are not called for the objects of `--apply`, or for token and access reviews. A webhook's response has at most 3 MiB.
  When a collection is deleted, `request.name` is the name of each object.
- `managedFields` are not converted between versions. The garbage collector and the quota controller read custom objects without
  converting them.
- The `status.typeChecking` of an admission policy stays empty.
"""
