- &policy
  kind: ValidatingAdmissionPolicy
  object:
    spec:
      matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]}
      validations: [{expression: "true"}]
  at: spec
  cases:
    - paramKind.apiVersion Invalid; paramKind.kind Required: {paramKind: {apiVersion: a/b/c}}
    - paramKind.apiVersion Invalid: {paramKind: {apiVersion: A/v1, kind: A}}
    - variables[0].name Required; variables[0].expression Invalid: {variables: [{expression: (}]}
    - matchConditions[0].name Required; matchConditions[0].expression Invalid: {matchConditions: [{expression: "1"}]}
    - matchConditions[1].name Duplicate: {matchConditions: !repeat [2, {name: a, expression: "true"}]}
    - validations[0].message Invalid; validations[0].reason NotSupported: {validations: [{expression: "true", message: " ", reason: a}]}
    - valid: {validations: null, auditAnnotations: [&annotation {key: a, valueExpression: "'a'"}]}
    - auditAnnotations[1].key Duplicate: {auditAnnotations: [*annotation, *annotation]}
    - auditAnnotations[0].key Invalid; auditAnnotations[0].valueExpression Invalid: {auditAnnotations: [{key: a b, valueExpression: "1"}]}

- <<: *policy
  at: spec.matchConstraints.resourceRules[0]
  cases:
    - resourceNames[1] Duplicate; resourceNames[2] Invalid: {resourceNames: [a, a, a/b]}
    - operations Required; resources Required; scope NotSupported: {operations: null, resources: null, scope: a}
    - apiVersions[0] Required; resources[0] Required: {apiVersions: [""], resources: [""]}
    - resources Invalid: {resources: ["*/*", pods]}
    - valid: {resources: ["*/*"]}

- <<: *policy
  update: status
  at: status
  cases:
    - typeChecking.expressionWarnings[0].warning Required: {typeChecking: {expressionWarnings: [{fieldRef: spec}]}}

- kind: ValidatingAdmissionPolicyBinding
  object: {spec: {policyName: a, validationActions: [Deny]}}
  at: spec.paramRef
  cases:
    - Required; parameterNotFoundAction Required: {}

- kind: ValidatingWebhookConfiguration
  at: webhooks[0]
  with: {name: a.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {url: "https://a.example"}}
  cases:
    - name Required; admissionReviewVersions[1] Invalid: {name: null, admissionReviewVersions: [v1, v1]}
    - clientConfig.url Required: {clientConfig: {url: "https://[a"}}
    - clientConfig.url Invalid: {clientConfig: {url: "https:///a"}}
    - clientConfig.url Invalid: {clientConfig: {url: "https://user@a.example"}}
    - clientConfig.url Invalid: {clientConfig: {url: "https://a.example#a"}}
    - clientConfig.url Invalid: {clientConfig: {url: "https://a.example?a"}}
    - clientConfig.service.path Invalid: {clientConfig: {url: null, service: {namespace: a, name: a, path: /a//b}}}
    - clientConfig.service.path Invalid: {clientConfig: {url: null, service: {namespace: a, name: a, path: /A}}}

- kind: APIService
  object: {metadata: {name: v1.a.example}, spec: {group: a.example, version: v1, groupPriorityMinimum: 1, versionPriority: 1}}
  at: spec
  cases:
    - caBundle Invalid; versionPriority Invalid: {caBundle: YQ==, versionPriority: 1001}
    - insecureSkipTLSVerify Invalid; service.name Required: {caBundle: YQ==, insecureSkipTLSVerify: true, service: {namespace: a}}

- kind: FlowSchema
  object: {spec: {priorityLevelConfiguration: {name: a}}}
  at: spec.rules[0]
  with:
    subjects: [{kind: ServiceAccount, serviceAccount: {namespace: a, name: "*"}}]
    resourceRules: [&rule {verbs: [get], apiGroups: [""], resources: ["*"], clusterScope: true}]
  cases:
    - subjects[0].kind NotSupported: {subjects: [{kind: a}]}
    - subjects[0].user Required; subjects[0].group Forbidden: {subjects: [{kind: User, group: {name: a}}]}
    - subjects[0].user.name Required: {subjects: [{kind: User, user: {}}, {kind: User, user: {name: A}}]}
    - subjects[0].serviceAccount.name Invalid; subjects[0].serviceAccount.namespace Required:
        {subjects: [{kind: ServiceAccount, serviceAccount: {name: A}}]}
    - resourceRules[0].namespaces Required: {resourceRules: [{<<: *rule, clusterScope: false}]}
    - resourceRules[0].verbs NotSupported; resourceRules[0].namespaces[0] Invalid: {resourceRules: [{<<: *rule, verbs: [a], namespaces: [A]}]}

- kind: PriorityLevelConfiguration
  at: spec
  with: {type: Limited, limited: {limitResponse: {type: Reject}}}
  cases:
    - exempt Forbidden; limited.lendablePercent Invalid: {exempt: {}, limited: {lendablePercent: 101}}
    - limited.nominalConcurrencyShares Invalid; limited.borrowingLimitPercent Invalid:
        {limited: {nominalConcurrencyShares: -1, borrowingLimitPercent: -1}}
    - limited.limitResponse.queuing Forbidden: {limited: {limitResponse: {queuing: {}}}}
    - limited.limitResponse.queuing Required: {limited: {limitResponse: {type: Queue}}}
    - limited.limitResponse.queuing.handSize Invalid: {limited: {limitResponse: {type: Queue, queuing: {queues: 1024, handSize: 7}}}}

- kind: RoleBinding
  at: roleRef
  cases:
    - apiGroup NotSupported; name Invalid: {apiGroup: a, kind: Role, name: a/b}
