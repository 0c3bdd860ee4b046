defaults: {needs: [], nodes: 1}
templates:
  Secret: {type: kubernetes.io/service-account-token, metadata: {annotations: {kubernetes.io/service-account.name: robot}}}
  Pod: &pod {spec: {nodeName: absent, restartPolicy: Never, containers: [{name: web, image: web}]}}
  Job: {spec: {template: *pod}}
probes:
  tokens:
    replaces: [serviceaccount-token-controller]
    errors: true
    steps:
    - {create: Secret early}
    - {create: ServiceAccount robot, secrets: [{name: token-1}, {name: token-2}]}
    - {create: Secret token-$i, repeat: 2}
    - {create: Secret earlier, metadata: {annotations: {kubernetes.io/service-account.uid: earlier}}}
    - {create: Secret plain, type: Opaque}
    - {patch: Secret token-1, data: {namespace: null}}
    - {delete: Secret token-1}
    - {delete: ServiceAccount robot}
  token-races:
    replaces: [serviceaccount-token-controller]
    steps:
    - {create: ServiceAccount robot, secrets: [{name: listed}, {name: last}], faults: [hold serviceaccounts 2]}
    - {create: Secret listed, faults: [touch update secrets]}
    - {create: Secret last, faults: [touch get secrets]}
    - {create: Secret unlisted}
    - {delete: Secret unlisted}
    - {create: Secret missed}
    - {delete: Secret missed, faults: [expire]}
    - {delete: Secret listed, faults: [next-step update serviceaccounts]}
    - {delete: ServiceAccount robot}
    - {create: ServiceAccount robot}
    - {create: Secret again}
    - {delete: Secret again, faults: [next-step get serviceaccounts]}
    - {delete: ServiceAccount robot}
  furnishing:
    replaces: [serviceaccount-controller, root-ca-certificate-publisher-controller]
    errors: true
    steps:
    - {create: Namespace team}
    - {patch: Namespace team, metadata: {labels: {tier: back}}}
    - {patch: ConfigMap kube-root-ca.crt, data: {extra: text}, metadata: {annotations: null}}
    - {create: ConfigMap other}
    - {patch: ConfigMap other, data: {extra: text}}
    - {delete: ConfigMap other}
    - {delete: ConfigMap kube-root-ca.crt, faults: [expire 2]}
    - {delete: ServiceAccount default}
    - {delete: Namespace team}
    - {delete: ConfigMap kube-root-ca.crt, metadata: {namespace: team}}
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
  finalizers:
    replaces: [namespace-controller]
    needs: [serviceaccount-controller, root-ca-certificate-publisher-controller]
    steps:
    - {create: Namespace team, spec: {finalizers: [example.com/hold]}}
    - {create: Namespace kept, metadata: {finalizers: [example.com/hold]}}
    - {create: Namespace busy}
    - {create: Pod held, metadata: {namespace: busy, finalizers: [example.com/hold]}, spec: {terminationGracePeriodSeconds: 1}}
    - {delete: Namespace busy, rest: false}
    - {delete: Namespace kept, rest: false}
    - {delete: Namespace team, rest: false}
    - {wait: 12, faults: [fail-read get namespaces, reject update namespaces/finalize, touch update namespaces/finalize 2]}
  quotas:
    replaces: [resourcequota-controller]
    flags: [--resource-quota-sync-period=2s]
    errors: true
    steps:
    - {create: ResourceQuota all, spec: {hard: {pods: "5", services.nodeports: "2", requests.storage: 5Gi, example.com/unknown: "1"}}}
    - {create: Pod web}
    - {create: Service web, spec: {type: NodePort, ports: [{port: 80}]}}
    - {patch: Service web, spec: {type: ClusterIP}}
    - {lose-pod: {name: web}, faults: [expire]}
    - {patch: ResourceQuota all, status: {used: {pods: null}}, faults: [down]}
    - {wait: 2}
    - {delete: ResourceQuota all}
  roles:
    replaces: [clusterrole-aggregation-controller]
    errors: true
    steps:
    - {create: ClusterRole part-$i, repeat: 2, metadata: &part {labels: {part: "yes"}}, rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]}
    - {create: ClusterRole whole, metadata: *part, aggregationRule: {clusterRoleSelectors: [{matchLabels: {part: "yes"}}]}}
    - {delete: ClusterRole part-$i, repeat: 2}
  expiry:
    replaces: [ttl-after-finished-controller]
    needs: [job-controller]
    errors: true
    steps:
    - {create: Job done-$i, repeat: 4, spec: {completions: 0}}
    - {patch: Job done-1, spec: {ttlSecondsAfterFinished: 0}, faults: [down]}
    - {patch: Job done-2, spec: {ttlSecondsAfterFinished: 0}, faults: [next-step get jobs.batch]}
    - {patch: Job done-2, spec: {ttlSecondsAfterFinished: 1000}}
    - {patch: Job done-3, spec: {ttlSecondsAfterFinished: 0}, faults: [next-step get jobs.batch]}
    - {delete: Job done-3}
    - {patch: Job done-4, spec: {ttlSecondsAfterFinished: 0}}
  rediscovery:
    replaces: [resourcequota-controller, garbage-collector-controller]
    steps:
    - {create: ResourceQuota all, spec: {hard: {pods: "5"}}}
    - {patch: ResourceQuota all, spec: {hard: {pods: "6"}}}
    - {create: ConfigMap other, faults: [down]}
    - {wait: 31}
  released-content:
    replaces: [namespace-controller]
    needs: [serviceaccount-controller, root-ca-certificate-publisher-controller]
    steps:
    - {create: Namespace team, metadata: {finalizers: [example.com/hold]}}
    - {create: Pod done, metadata: {namespace: team}}
    - {patch: Pod done, metadata: {namespace: team}, status: {phase: Succeeded}}
    - {create: ConfigMap held, metadata: {namespace: team, finalizers: [example.com/hold]}}
    - {delete: Namespace team, rest: false}
    - {wait: 7}
    - {patch: ConfigMap held, metadata: {namespace: team, finalizers: null}, rest: false}
    - {wait: 13}
    - {patch: Namespace team, metadata: {labels: {tier: back}}, rest: false}
    - {patch: Namespace team, metadata: {finalizers: null}, rest: false}
    - {wait: 6}
  stale-namespaces:
    replaces: [namespace-controller]
    needs: [serviceaccount-controller, root-ca-certificate-publisher-controller]
    steps:
    - {create: Namespace team-$i, repeat: 3}
    - {delete: Namespace team-$i, repeat: 3, rest: false}
    - {wait: 1, rest: false}
    - {wait: 7, faults: [hold namespaces 3, lose-response update namespaces/finalize, touch update namespaces/finalize 2]}
    - {create: Namespace team-1}
    - {wait: 1}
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
  unread-conflict:
    replaces: [namespace-controller]
    needs: [serviceaccount-controller, root-ca-certificate-publisher-controller]
    steps:
    - {create: Namespace team}
    - {delete: Namespace team, rest: false}
    - {wait: 9, faults: [touch update namespaces/finalize, fail-read get namespaces 2]}
