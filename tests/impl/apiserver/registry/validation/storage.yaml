- kind: ConfigMap
  cases:
    - data[a] Invalid: {data: {a: a}, binaryData: {a: YQ==}}

- &volume
  kind: PersistentVolume
  object: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1}}}
  at: spec
  cases:
    - Required; storageClassName Invalid: {storageClassName: A}
    - volumeAttributesClassName Invalid; csi Required: {hostPath: {path: /}, volumeAttributesClassName: A}
    - persistentVolumeReclaimPolicy Forbidden: {hostPath: {path: /}, persistentVolumeReclaimPolicy: Recycle}
    - valid: {hostPath: {path: /a}, persistentVolumeReclaimPolicy: Recycle}
    - glusterfs.endpointsNamespace Invalid: {glusterfs: {endpoints: a, path: a, endpointsNamespace: A}}
    - csi.nodePublishSecretRef.name Required; csi.nodePublishSecretRef.namespace Invalid:
        {csi: {driver: a, volumeHandle: a, nodePublishSecretRef: {namespace: A}}}

- <<: *volume
  update: object
  with:
    csi: {driver: a, volumeHandle: a}
    volumeAttributesClassName: a
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: beta.kubernetes.io/os, operator: Exists}]}]}}
  cases:
    - valid: {csi: {controllerExpandSecretRef: {name: a, namespace: a}}}
    - valid: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}}
    - nodeAffinity Invalid; volumeAttributesClassName Forbidden: {nodeAffinity: null, volumeAttributesClassName: null}

- &claim
  kind: PersistentVolumeClaim
  object: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1}}}}
  at: spec
  cases:
    - valid: {dataSource: &source {kind: PersistentVolumeClaim, name: a}, dataSourceRef: *source}
    - Invalid: {dataSource: *source, dataSourceRef: {<<: *source, name: b}}

- <<: *claim
  update: status
  at: status
  cases:
    - valid: {allocatedResources: {storage: 0, example.com/a: 1}, allocatedResourceStatuses: {storage: NodeResizePending}}
    - capacity[storage] Invalid; allocatedResources NotSupported: {capacity: {storage: -1}, allocatedResources: {a: 1}}
    - allocatedResourceStatuses NotSupported: {allocatedResourceStatuses: {storage: a}}

- kind: StorageClass
  object: {provisioner: a}
  at: allowedTopologies[0]
  cases:
    - matchLabelExpressions[1].key Duplicate: {matchLabelExpressions: !repeat [2, {key: a, values: [a]}]}

- &attributes
  kind: VolumeAttributesClass
  object: {driverName: a, parameters: {a: a}}
  cases:
    - parameters Required; driverName Required: {parameters: null, driverName: null}
    - parameters Invalid: {parameters: {"": a}}

- <<: *attributes
  update: object
  cases:
    - parameters Forbidden: {parameters: {a: b}}

- kind: CSINode
  at: spec.drivers[0]
  with: {name: a, nodeID: a}
  cases:
    - Duplicate; allocatable.count Invalid: {topologyKeys: [a, a], allocatable: {count: -1}}
    - Required; Invalid: {topologyKeys: [""]}

- kind: CSIStorageCapacity
  cases:
    - capacity Invalid; storageClassName Invalid: {capacity: -1, storageClassName: A}

- kind: ResourceClaim
  at: spec.devices
  with: {requests: [{name: a, firstAvailable: [&wanted {name: b, deviceClassName: a}]}]}
  cases:
    - valid: {constraints: [{requests: [a/b], matchAttribute: a/b}], config: [{opaque: {driver: a, parameters: {}}}]}
    - constraints[0].matchAttribute Invalid: {constraints: [{matchAttribute: a}]}
    - config[0].opaque Required; config[1].opaque.parameters Required: {config: [{}, {opaque: {driver: a}}]}
    - config[0].opaque.driver Invalid; config[0].opaque.parameters Invalid: {config: [{opaque: {driver: a b, parameters: []}}]}
    - requests[0] Invalid: {requests: [{name: a, firstAvailable: [*wanted], exactly: {deviceClassName: a}}]}
    - requests[0].firstAvailable[0].count Invalid: {requests: [{name: a, firstAvailable: [{<<: *wanted, allocationMode: All, count: 1}]}]}

- kind: ResourceSlice
  object: {spec: {driver: a, pool: {name: a, resourceSliceCount: 1}}}
  at: spec
  cases:
    - Required: {}
    - Invalid; nodeName Invalid: {allNodes: true, nodeName: A}
    - nodeSelector.nodeSelectorTerms Required; nodeSelector.nodeSelectorTerms Invalid: {nodeSelector: {nodeSelectorTerms: []}}
