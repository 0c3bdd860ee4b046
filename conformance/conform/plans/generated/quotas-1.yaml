# A quota counts pods, claims and Services within its scopes, as they come, end and go.
replaces: [resourcequota-controller]
nodes: 1
steps:
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: low}, value: 10}
  optional: true
  rest: false
- create: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-1, labels: {app: db}}
    spec: {containers: [{name: app, image: app}], restartPolicy: Never, priorityClassName: high, activeDeadlineSeconds: 100000}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-2, labels: {app: web}}
    spec:
      containers: [{name: app, image: stays, resources: {requests: {cpu: 500m, memory: 64Mi}, limits: {cpu: '1', memory: 1Gi}}}]
      terminationGracePeriodSeconds: 100000
      restartPolicy: Never
      initContainers: [{name: init, image: app, restartPolicy: Always, resources: {requests: {cpu: 300m, memory: 1Gi}, limits: {cpu: '2', memory: 1Gi}}}]
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-3, labels: {app: web}}
    spec:
      containers: [{name: app, image: app, resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: '1', memory: 1Gi}}}]
      restartPolicy: Never
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-4, labels: {app: db}}
    spec:
      containers: [{name: app, image: app, resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: '1', memory: 1Gi}}}]
      restartPolicy: Never
      activeDeadlineSeconds: 100000
  optional: true
  rest: false
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: configmap-1}}
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: claim-1}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  optional: true
  rest: false
- create: {apiVersion: v1, kind: Service, metadata: {name: service-1}, spec: {ports: [{port: 80}]}}
  optional: true
- create:
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: resourcequota-1}
    spec:
      hard:
        pods: '9'
        requests.cpu: '9'
        cpu: '9'
        limits.cpu: '20'
        count/pods: '9'
        configmaps: '9'
        requests.storage: 9Gi
        persistentvolumeclaims: '9'
        services: '9'
        count/replicasets.apps: '9'
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: resourcequota-2}
    spec:
      hard:
        pods: '9'
        limits.memory: 20Gi
        configmaps: '9'
        requests.storage: 9Gi
        persistentvolumeclaims: '9'
        services: '9'
        count/replicasets.apps: '9'
  optional: true
  rest: false
- create:
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: resourcequota-3}
    spec: {scopes: [Terminating], hard: {pods: '9'}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-5, labels: {app: web}}
    spec:
      containers: [{name: app, image: app, resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: '1', memory: 1Gi}}}]
      restartPolicy: Never
      initContainers: [{name: init, image: app, resources: {requests: {cpu: 300m, memory: 1Gi}, limits: {cpu: '2', memory: 1Gi}}}]
  optional: true
- delete: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: claim-1}}
  optional: true
- create:
    apiVersion: v1
    kind: Pod
    metadata: {name: pod-6, labels: {app: web}}
    spec:
      containers: [{name: app, image: stays, resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: '1', memory: 1Gi}}}]
      terminationGracePeriodSeconds: 100000
      restartPolicy: Never
      priorityClassName: low
  optional: true
- delete: {apiVersion: v1, kind: Service, metadata: {name: service-1}}
  optional: true
- patch: {apiVersion: v1, kind: Pod, metadata: {name: pod-5, annotations: {kubeproof.io/behavior: fails}}}
  optional: true
