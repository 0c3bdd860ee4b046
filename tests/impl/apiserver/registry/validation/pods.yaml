- &pod
  kind: Pod
  object:
    spec:
      automountServiceAccountToken: false
      containers: [&main {name: main, image: app}]
  at: spec
  cases:
    - ephemeralContainers Forbidden: {ephemeralContainers: [{name: debug, image: app}]}
    - nodeName Forbidden: {nodeName: a, schedulingGates: [{name: a}]}
    - valid: {hostNetwork: true, containers: [{<<: *main, ports: [{containerPort: 80}]}]}
    - containers[0].ports[0].hostPort Invalid:
        {hostNetwork: true, containers: [{<<: *main, ports: [{containerPort: 80, hostPort: 81}]}]}
    - containers[0].resizePolicy Invalid:
        {restartPolicy: Never, containers: [{<<: *main, resizePolicy: [{resourceName: cpu, restartPolicy: RestartContainer}]}]}
    - dnsConfig.nameservers Required: {dnsPolicy: None, dnsConfig: {}}
    - valid: {dnsPolicy: None, dnsConfig: {nameservers: !repeat [3, 192.0.2.1], searches: [., a_b.c.], options: [{name: a}]}}
    - dnsConfig.nameservers Invalid: {dnsConfig: {nameservers: !repeat [4, 192.0.2.1]}}
    - dnsConfig.nameservers[0] Invalid; dnsConfig.searches[0] Invalid: {dnsConfig: {nameservers: [a], searches: [A]}}
    - valid: {dnsConfig: {searches: !repeat [32, a]}}
    - dnsConfig.searches Invalid; dnsConfig.options[0] Required: {dnsConfig: {searches: !repeat [33, a], options: [{}]}}
    - hostAliases[0].ip Invalid; hostAliases[0].hostnames[1] Invalid: {hostAliases: [{ip: a, hostnames: [a, A]}]}
    - resourceClaims[1].name Duplicate: {resourceClaims: !repeat [2, {name: a, resourceClaimName: a}]}
    - resourceClaims[0].name Required; resourceClaims[0] Invalid: {resourceClaims: [{}]}
    - resourceClaims[0].resourceClaimName Invalid: {resourceClaims: [{name: a, resourceClaimName: A}]}
    - securityContext.shareProcessNamespace Invalid: {shareProcessNamespace: true, hostPID: true}
    - valid: {shareProcessNamespace: true, securityContext: {sysctls: [{name: net.a}, {name: kernel.sem}]}}
    - securityContext.sysctls[0].name Invalid: {hostNetwork: true, securityContext: {sysctls: [{name: net/a}, {name: kernel.sem}]}}
    - securityContext.sysctls[1].name Invalid: {hostIPC: true, securityContext: {sysctls: [{name: net.a}, {name: kernel.sem}]}}
    - os.name Required: {os: {name: ""}}
    - securityContext.windowsOptions Forbidden: {os: {name: linux}, securityContext: {windowsOptions: {}, runAsUser: 1}}
    - securityContext.runAsUser Forbidden; hostUsers Forbidden: {os: {name: windows}, hostUsers: false, securityContext: {runAsUser: 1}}
    - valid: {resources: {requests: {cpu: 2}}, containers: [&large {<<: *main, resources: {limits: {cpu: 2}}}]}
    - resources.requests[cpu] Invalid: {resources: {requests: {cpu: 1}}, containers: [*large]}
    - valid: {resources: {limits: {cpu: 2}}, containers: [*large]}
    - resources.containers[0][cpu].limits Invalid:
        {resources: {limits: {cpu: 1}}, containers: [{<<: *main, resources: {requests: {cpu: 1}, limits: {cpu: 2}}}]}

- <<: *pod
  at: spec.securityContext
  cases:
    - fsGroup Invalid; runAsUser Invalid; supplementalGroups[1] Invalid: {fsGroup: -1, runAsUser: -1, supplementalGroups: [0, -1]}
    - valid: {fsGroup: 2147483647, fsGroupChangePolicy: Always, seccompProfile: {type: Localhost, localhostProfile: a/b}}
    - fsGroup Invalid; fsGroupChangePolicy NotSupported: {fsGroup: 2147483648, fsGroupChangePolicy: a}
    - sysctls[0].name Required; sysctls[1].name Invalid; sysctls[3].name Duplicate: {sysctls: [{}, {name: A}, {name: a}, {name: a}]}
    - seccompProfile.type NotSupported: {seccompProfile: {type: a}}
    - seccompProfile.localhostProfile Invalid: {seccompProfile: {type: Unconfined, localhostProfile: a}}
    - seccompProfile.localhostProfile Required: {seccompProfile: {type: Localhost}}
    - seccompProfile.localhostProfile Invalid: {seccompProfile: {type: Localhost, localhostProfile: /a}}
    - seccompProfile.localhostProfile Invalid: {seccompProfile: {type: Localhost, localhostProfile: a/..}}
    - valid: {appArmorProfile: {type: Localhost, localhostProfile: /a}}
    - appArmorProfile.localhostProfile Required: {appArmorProfile: {type: Localhost, localhostProfile: ""}}
    - appArmorProfile.localhostProfile Invalid: {appArmorProfile: {type: Localhost, localhostProfile: " a"}}
    - valid: {windowsOptions: {gmsaCredentialSpec: a, runAsUserName: 'domain\user'}}
    - windowsOptions.gmsaCredentialSpecName Invalid; windowsOptions.gmsaCredentialSpec Invalid:
        {windowsOptions: {gmsaCredentialSpecName: A, gmsaCredentialSpec: ""}}

- <<: *pod
  at: spec.containers[0]
  object:
    spec:
      automountServiceAccountToken: false
      containers: [*main]
      resourceClaims: [{name: gpu, resourceClaimName: a}]
      volumes: [{name: a, emptyDir: {}}, {name: disk, persistentVolumeClaim: {claimName: a}}]
  cases:
    - ports[1].hostPort Duplicate: {ports: !repeat [2, {containerPort: 80, hostPort: 80}]}
    - valid: {ports: !repeat [2, {containerPort: 80}], resizePolicy: [&resize {resourceName: cpu, restartPolicy: RestartContainer}]}
    - resizePolicy[1] Duplicate: {resizePolicy: [*resize, *resize]}
    - resizePolicy NotSupported; resizePolicy Required: {resizePolicy: [{restartPolicy: a}]}
    - envFrom[0].prefix Invalid; envFrom[0].secretRef.name Required: {envFrom: [{prefix: a=, secretRef: {}}]}
    - env[0].valueFrom Invalid: {env: [{name: a, value: a, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]}
    - valid: {securityContext: {procMount: Default}}
    - securityContext.procMount NotSupported: {securityContext: {procMount: a}}
    - securityContext.procMount Invalid: {securityContext: {procMount: Unmasked}}
    - securityContext Invalid: {securityContext: {allowPrivilegeEscalation: false, capabilities: {add: [CAP_SYS_ADMIN]}}}
    - securityContext.runAsGroup Invalid; securityContext.seccompProfile.type Required: {securityContext: {runAsGroup: -1, seccompProfile: {}}}
    - valid: {readinessProbe: {grpc: {port: 1}, successThreshold: 2}, lifecycle: {preStop: {sleep: {seconds: 30}}}}
    - readinessProbe.terminationGracePeriodSeconds Invalid: {readinessProbe: {grpc: {port: 1}, terminationGracePeriodSeconds: 1}}
    - livenessProbe.successThreshold Invalid; livenessProbe.tcpSocket.port Invalid: {livenessProbe: {tcpSocket: {port: 0}, successThreshold: 2}}
    - startupProbe.periodSeconds Invalid; startupProbe.terminationGracePeriodSeconds Invalid:
        {startupProbe: {grpc: {port: 1}, periodSeconds: -1, terminationGracePeriodSeconds: 0}}
    - startupProbe.httpGet.httpHeaders Invalid; startupProbe.httpGet.scheme NotSupported; startupProbe.httpGet.port Invalid:
        {startupProbe: {httpGet: {port: 0, scheme: a, httpHeaders: [{name: a b}]}}}
    - resources.limits Required: {resources: {requests: {example.com/gpu: 1}}}
    - resources.requests Invalid: {resources: {requests: {example.com/gpu: 1}, limits: {example.com/gpu: 2}}}
    - resources.requests[cpu] Invalid: {resources: {requests: {cpu: -1, memory: 0}}}
    - resources Forbidden: {resources: {limits: {hugepages-2Mi: 2Mi}}}
    - valid: {resources: {limits: {hugepages-2Mi: 2Mi, cpu: 1}, claims: [{name: gpu, request: a}, {name: gpu, request: b}]}}
    - resources.claims[0].request Invalid; resources.claims[1] Duplicate: {resources: {claims: [{name: gpu, request: A}, {name: gpu}]}}
    - resources.claims[1] Duplicate: {resources: {claims: [{name: gpu}, {name: gpu, request: a}]}}
    - valid: {volumeMounts: [&mount {name: a, mountPath: /a}], volumeDevices: [&device {name: disk, devicePath: /disk}]}
    - volumeMounts[0].name Required; volumeMounts[0].name NotFound; volumeMounts[0].mountPath Required: {volumeMounts: [{}]}
    - volumeMounts[1].mountPath Invalid: {volumeMounts: [*mount, *mount]}
    - volumeMounts.subPath Invalid: {volumeMounts: [{<<: *mount, subPath: /a}]}
    - volumeMounts[0].subPathExpr Invalid: {volumeMounts: [{<<: *mount, subPath: a, subPathExpr: a}]}
    - volumeMounts.mountPropagation NotSupported: {volumeMounts: [{<<: *mount, mountPropagation: a}]}
    - volumeMounts.mountPropagation Forbidden: {volumeMounts: [{<<: *mount, mountPropagation: Bidirectional}]}
    - valid: {volumeMounts: [&recursive {<<: *mount, readOnly: true, recursiveReadOnly: Enabled, subPathExpr: a}]}
    - volumeMounts.recursiveReadOnly NotSupported: {volumeMounts: [{<<: *recursive, recursiveReadOnly: a}]}
    - volumeMounts.recursiveReadOnly Forbidden: {volumeMounts: [{<<: *recursive, readOnly: false}]}
    - volumeMounts.recursiveReadOnly Forbidden: {volumeMounts: [{<<: *recursive, mountPropagation: HostToContainer}]}
    - volumeDevices[0].name Invalid; volumeDevices[0].devicePath Required: {volumeDevices: [{name: a}]}
    - volumeDevices[0].name NotFound; volumeDevices[0].devicePath Invalid: {volumeDevices: [{name: b, devicePath: /a/..}]}
    - volumeDevices[1].name Invalid; volumeDevices[1].devicePath Invalid: {volumeDevices: [*device, *device]}
    - volumeMounts[0].name Invalid; volumeDevices[0].name Invalid: {volumeMounts: [{<<: *mount, name: disk}], volumeDevices: [*device]}
    - volumeMounts[0].mountPath Invalid; volumeDevices[0].devicePath Invalid:
        {volumeMounts: [{name: a, mountPath: /disk}], volumeDevices: [*device]}

- <<: *pod
  at: spec.containers[0].env[0].valueFrom
  object: {spec: {containers: [{<<: *main, env: [{name: a}]}]}}
  cases:
    - fieldRef.fieldPath Required: {fieldRef: {}}
    - fieldRef.fieldPath Invalid: {fieldRef: {apiVersion: v2, fieldPath: metadata.name}}
    - fieldRef.fieldPath NotSupported: {fieldRef: {fieldPath: metadata.labels}}
    - fieldRef Invalid: {fieldRef: {fieldPath: "metadata.labels['A.b/c']"}}
    - valid: {fieldRef: {fieldPath: "metadata.annotations['A.b/c']"}}
    - valid: {fieldRef: {fieldPath: spec.host}}
    - valid: {resourceFieldRef: {resource: limits.cpu, divisor: 1m}}
    - valid: {resourceFieldRef: {resource: limits.hugepages-2Mi}}
    - resourceFieldRef.resource Required: {resourceFieldRef: {}}
    - resourceFieldRef.resource NotSupported: {resourceFieldRef: {resource: a, divisor: 3}}
    - resourceFieldRef.divisor Invalid: {resourceFieldRef: {resource: limits.memory, divisor: 1m}}
    - secretKeyRef.name Invalid; secretKeyRef.key Required: {secretKeyRef: {name: A}}
    - Invalid: {secretKeyRef: {name: a, key: a}, configMapKeyRef: {name: a, key: a}}

- <<: *pod
  at: spec.volumes[0]
  with: {name: a}
  cases:
    - valid: {emptyDir: {sizeLimit: 0}}
    - emptyDir.sizeLimit Forbidden: {emptyDir: {sizeLimit: -1}}
    - secret.items[0].key Required; secret.items[0].path Invalid; secret.items[0].mode Invalid:
        {secret: {secretName: a, items: [{path: ..a, mode: 512}]}}
    - downwardAPI.path Required; downwardAPI Required; downwardAPI.mode Invalid: {downwardAPI: {items: [{mode: -1}]}}
    - downwardAPI.resourceFieldRef.containerName Required; downwardAPI.path Invalid:
        {downwardAPI: {items: [{path: /a, resourceFieldRef: {resource: limits.cpu}}]}}
    - downwardAPI Invalid; downwardAPI.fieldRef.fieldPath Required: {downwardAPI: {items: [{path: a, fieldRef: {}, resourceFieldRef: {}}]}}
    - projected.sources[0].secret.name Required; projected.sources[0] Forbidden: {projected: {sources: [{secret: {}, configMap: {name: a}}]}}
    - projected.path Required; projected.sources[0].serviceAccountToken.expirationSeconds Invalid:
        {projected: {sources: [{serviceAccountToken: {expirationSeconds: 599}}]}}
    - projected Invalid:
        projected:
          sources:
            - secret: {name: a, items: [{key: a, path: a}]}
            - downwardAPI: {items: [{path: a, fieldRef: {fieldPath: metadata.name}}]}
    - gitRepo.directory Invalid: {gitRepo: {repository: a, directory: ../a}}
    - valid: {iscsi: &iscsi {targetPortal: a, iqn: "iqn.2001-04.com.example:a", initiatorName: "iqn.2001-04.com.example:b"}}
    - iscsi.secretRef Required; iscsi.lun Invalid: {iscsi: {<<: *iscsi, chapAuthSession: true, lun: 256}}
    - name Invalid: {iscsi: {<<: *iscsi, targetPortal: a-portal-whose-name-is-far-too-long-for-an-initiator.example.com}}
    - valid: {flocker: {datasetUUID: a}}
    - flocker Required: {flocker: {}}
    - flocker Invalid: {flocker: {datasetName: a, datasetUUID: a}}
    - flocker.datasetName Invalid: {flocker: {datasetName: a/b}}
    - valid: {quobyte: {volume: a, registry: "a:1,b:2"}}
    - quobyte.registry Invalid: {quobyte: {volume: a, registry: "a:1,b"}}
    - valid: {fc: {wwids: [a]}}
    - fc.targetWWNs Required: {fc: {}}
    - fc.targetWWNs Invalid; fc.lun Invalid: {fc: {targetWWNs: [a], wwids: [a], lun: 256}}
    - azureDisk.cachingMode NotSupported: {azureDisk: {diskName: a, diskURI: "https://a", cachingMode: a}}
    - storageos.volumeName Invalid; storageos.secretRef.name Required: {storageos: {volumeName: A, secretRef: {}}}
    - csi.name Invalid: {csi: {driver: a, nodePublishSecretRef: {name: A}}}

- <<: *pod
  at: spec.tolerations[0]
  with: {key: a}
  cases:
    - operator Invalid: {operator: Exists, value: a}
    - operator Invalid; key Invalid: {key: a b, value: a b}
    - operator NotSupported: {operator: a}

- <<: *pod
  at: spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0]
  cases:
    - valid: {matchExpressions: [{key: a, operator: Gt, values: ["1"]}], matchFields: [&field {key: metadata.name, operator: In, values: [a]}]}
    - matchExpressions[0].values Required: {matchExpressions: [{key: a, operator: In}]}
    - matchExpressions[0].values Required: {matchExpressions: [{key: a, operator: Gt}]}
    - matchExpressions[0].values Forbidden; matchExpressions[0].values[0] Invalid: {matchExpressions: [{key: a, operator: Exists, values: [a b]}]}
    - matchExpressions[0].operator Invalid; matchExpressions[0].key Invalid: {matchExpressions: [{}]}
    - matchFields[0].operator Invalid; matchFields[0].key Invalid: {matchFields: [{}]}
    - matchFields[0].values Required; matchFields[0].values[1] Invalid: {matchFields: [{<<: *field, values: [a, A]}]}

- <<: *pod
  at: spec.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0]
  cases:
    - weight Invalid; preference.matchExpressions[0].key Invalid: {preference: {matchExpressions: [{operator: In, values: [a b]}]}}

- <<: *pod
  at: spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0]
  with: {weight: 100, podAffinityTerm: {topologyKey: a}}
  cases:
    - weight Invalid; podAffinityTerm.namespace Invalid: {weight: 101, podAffinityTerm: {namespaces: [A]}}
    - podAffinityTerm.matchLabelKeys Forbidden: {podAffinityTerm: {matchLabelKeys: [a]}}
    - podAffinityTerm.matchLabelKeys[0] Invalid; podAffinityTerm.mismatchLabelKeys[1] Invalid:
        {podAffinityTerm: {labelSelector: {}, matchLabelKeys: [a], mismatchLabelKeys: [a, a b]}}
    - podAffinityTerm.namespaceSelector.matchLabels Invalid: {podAffinityTerm: {namespaceSelector: {matchLabels: {a: a b}}}}

- <<: *pod
  at: spec.topologySpreadConstraints[0]
  with: {maxSkew: 1, topologyKey: a, whenUnsatisfiable: DoNotSchedule, minDomains: 1}
  cases:
    - topologyKey Required; maxSkew Invalid; minDomains Invalid: {topologyKey: null, maxSkew: 0, minDomains: 0}
    - minDomains Invalid: {whenUnsatisfiable: ScheduleAnyway}
    - nodeTaintsPolicy NotSupported; matchLabelKeys Forbidden: {nodeAffinityPolicy: Honor, nodeTaintsPolicy: a, matchLabelKeys: [a]}

- <<: *pod
  update: object
  object: &gated {spec: {containers: [*main], schedulingGates: [{name: a}], nodeSelector: {a: a}}}
  cases:
    - valid: {nodeSelector: {b: b}}
    - nodeSelector Invalid: {nodeSelector: {a: b}}

- <<: *pod
  update: object
  object: *gated
  at: spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution
  with: {nodeSelectorTerms: [{matchFields: [*field]}, {}]}
  cases:
    - valid: {nodeSelectorTerms: [{matchFields: [*field, *field]}, {}]}
    - nodeSelectorTerms Invalid: {nodeSelectorTerms: [{}]}
    - nodeSelectorTerms[0] Invalid; nodeSelectorTerms[1] Invalid: {nodeSelectorTerms: [{}, {matchFields: [*field]}]}

- <<: *pod
  update: ephemeralcontainers
  with: {volumes: [{name: a, emptyDir: {}}]}
  cases:
    - valid: {ephemeralContainers: [&debug {name: debug, image: app, targetContainerName: main}]}
    - ephemeralContainers[0].name Duplicate; ephemeralContainers[0].targetContainerName NotFound:
        {ephemeralContainers: [{<<: *main, targetContainerName: a}]}
    - ephemeralContainers[0].ports Forbidden; ephemeralContainers[0].volumeMounts[0].subPath Forbidden:
        {ephemeralContainers: [{<<: *debug, ports: [{containerPort: 1}], volumeMounts: [{<<: *mount, subPath: a}]}]}

- <<: *pod
  update: resize
  with: {containers: [*large], initContainers: [{name: first, image: app}]}
  cases:
    - valid: {containers: [{<<: *main, resources: {limits: {cpu: 3}}}]}
    - Forbidden: {containers: [{<<: *main, resources: {limits: {cpu: 2, ephemeral-storage: 1}}}]}
    - Forbidden: {initContainers: [{<<: *large, name: first}]}

- <<: *pod
  update: status
  at: status
  cases:
    - valid: {hostIP: 192.0.2.1, hostIPs: [{ip: 192.0.2.1}, {ip: "2001:db8::1"}], conditions: [{type: example.com/a}]}
    - hostIPs[0].ip Invalid; hostIPs Invalid: {hostIP: 192.0.2.2, hostIPs: [{ip: 192.0.2.1}, {ip: 192.0.2.2}]}
    - nominatedNodeName Invalid; observedGeneration Invalid: {nominatedNodeName: A, observedGeneration: -1}
    - conditions[0].Type Invalid: {conditions: [{type: a b}]}
    - resourceClaimStatuses[0].name Invalid; resourceClaimStatuses[1].name Invalid; resourceClaimStatuses[1].name Duplicate:
        {resourceClaimStatuses: [{name: a}, {name: a}]}
