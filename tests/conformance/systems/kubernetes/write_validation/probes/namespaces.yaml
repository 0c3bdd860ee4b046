defaults: {needs: [], nodes: 1}
templates:
  Pod: &pod {spec: {nodeName: absent, restartPolicy: Never, containers: [{name: web, image: web}]}}
  Job: {spec: {template: *pod}}
probes:
  failed-deletions:
    replaces: [namespace-controller]
    needs: [serviceaccount-controller, root-ca-certificate-publisher-controller]
    steps:
    - {create: Namespace team}
    - {create: Pod web, metadata: {namespace: team}}
    - {wait: 12}  # No cache may lack the pod.
    - {create: ConfigMap held, metadata: {namespace: team, finalizers: [example.com/hold]}}
    - {delete: Namespace team, rest: false}
    - {wait: 12, faults: [reject deletecollection pods, reject deletecollection serviceaccounts, reject update namespaces/status]}
  cancelled-expiry:
    replaces: [ttl-after-finished-controller]
    steps:
    - {create: Job done-$i, repeat: 3}
    - patch: Job done-$i
      repeat: 2
      status: &failed
        startTime: "2020-01-01T00:00:00Z"
        conditions: [{type: FailureTarget, status: "True"}, {type: Failed, status: "True", lastTransitionTime: "2020-01-01T00:00:00Z"}]
    - {patch: Job done-1, spec: {ttlSecondsAfterFinished: 0}, faults: [next-step get jobs.batch]}
    - {patch: Job done-1, spec: {ttlSecondsAfterFinished: null}}
    - {patch: Job done-2, spec: {ttlSecondsAfterFinished: 0}, faults: [fail-read get jobs.batch]}
    - {patch: Job done-3, status: {<<: *failed, conditions: [{type: FailureTarget, status: "True"}, {type: Failed, status: "True"}]}}
    - {patch: Job done-3, spec: {ttlSecondsAfterFinished: 0}}
    - {delete: Job done-3}
    - {wait: 6}
  single-deletions:
    replaces: [namespace-controller]
    needs: [serviceaccount-controller, root-ca-certificate-publisher-controller]
    steps:
    - create: CustomResourceDefinition widgets.simple.example.com
      apiVersion: apiextensions.k8s.io/v1
      spec:
        group: simple.example.com
        scope: Namespaced
        names: {plural: widgets, kind: Widget}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
    - {create: Namespace team-$i, repeat: 2}
    - {create: Widget part-$i, repeat: 2, apiVersion: simple.example.com/v1, metadata: {namespace: team-$i}}
    - {delete: Namespace team-1, rest: false}
    - {wait: 7}
    - {wait: 1, faults: [down]}
    - {delete: Namespace team-2, rest: false}
    - {wait: 7}
  unavailable-api:
    replaces: [namespace-controller]
    needs: [serviceaccount-controller, root-ca-certificate-publisher-controller]
    steps:
    - create: CustomResourceDefinition widgets.example.com
      apiVersion: apiextensions.k8s.io/v1
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: widgets, kind: Widget}
        versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
    - create: APIService v2.example.com
      spec: {group: example.com, version: v2, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: default, name: absent}}
    - {create: Namespace team, faults: [down]}
    - {delete: Namespace team, rest: false}
    - {wait: 7}
    - {delete: APIService v2.example.com, rest: false}
    - {wait: 12}
