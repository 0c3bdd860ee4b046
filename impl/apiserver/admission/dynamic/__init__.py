"""Admission that users configure with objects: webhooks and policies. `plugins.py` has the order in which they are called.

A write passes these steps:

1. Built-in plugins: defaults of LimitRanger, ServiceAccount, Priority and others.
2. Mutating policies, then mutating webhooks: one after the other, by the names of policies and configurations.
3. Again, if step 2 has changed the object: the built-in plugins, then what has `reinvocationPolicy: IfNeeded`.
4. Validation of the kind.
5. Validating policies, then validating webhooks: the webhooks are called at the same time.
6. Quota, conversion to the storage version, store.

Rules, selectors, `matchPolicy`, `matchConditions`, `failurePolicy`, parameters, variables and warnings work as in Kubernetes.
So do deletions, and the subresources `status`, `scale`, `binding`, `eviction`, `token` and `exec`. The kinds of
`admissionregistration.k8s.io` are exempt, so a broken webhook can always be removed.

If a webhook fails, the client gets what Kubernetes would send:

- The webhook denies the request: its status code (at least 400), reason, message and details.
- The webhook cannot be reached, exceeds `timeoutSeconds`, or sends anything but a review of this request: 500 `failed calling
  webhook`; with `failurePolicy: Ignore` the request goes on.
- The webhook sends a patch that does not apply, or that leaves no object of the kind: 500, whatever the `failurePolicy`.
- The webhook takes more than 34 s together with the other webhooks of the request: 504.
- The webhook fails to convert: 500; a watch ends with an `ERROR` event.
"""
