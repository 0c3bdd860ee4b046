# The cleaner makes a pass when it starts, and then once a day. So each `down` causes one.
defaults:
  replaces: [legacy-serviceaccount-token-cleaner-controller]
  flags: [--legacy-service-account-token-clean-up-period=2s]
  needs: []
  nodes: 1
templates:
  Secret: {type: kubernetes.io/service-account-token, metadata: {annotations: {kubernetes.io/service-account.name: robot}}}
  ConfigMap: {metadata: {namespace: kube-system}}
anchors:
- &tracking {patch: ConfigMap kube-apiserver-legacy-service-account-token-tracking, metadata: {namespace: kube-system}}
- &restart {wait: 1, faults: [down]}
probes:
  unused:
    steps:
    - create: ServiceAccount robot
      secrets: [{name: unused}, {name: unused-2}, {name: invalid}, {name: invalid-2}, {name: lately-invalid}, {name: used}, {name: garbled},
                {name: leaving}, {name: earlier}, {name: young}, {name: mounted-1}, {name: mounted-2}, {name: mounted-3}, {name: mounted-4},
                {name: mounted-5}, {name: mounted-6}, {name: mounted-7}, {name: mounted-8}, {name: mounted-9}, {name: mounted-10},
                {name: mounted-11}, {name: mounted-12}, {name: mounted-13}, {name: mounted-14}, {name: mounted-15}]
    - {create: Secret mounted-$i, repeat: 15, rest: false}
    - {create: Secret unused, rest: false}
    - {create: Secret unused-2, metadata: {labels: {kubernetes.io/legacy-token-last-used: "2020-01-01"}}, rest: false}
    - {create: Secret invalid, metadata: &invalid {labels: {kubernetes.io/legacy-token-invalid-since: "2020-01-01"}}, rest: false}
    - {create: Secret invalid-2, metadata: *invalid, rest: false}
    - {create: Secret lately-invalid, metadata: {labels: {kubernetes.io/legacy-token-invalid-since: "2999-01-01"}}, rest: false}
    - {create: Secret used, metadata: {labels: {kubernetes.io/legacy-token-last-used: "2999-01-01"}}, rest: false}
    - {create: Secret garbled, metadata: {labels: {kubernetes.io/legacy-token-last-used: never}}, rest: false}
    - {create: Secret leaving, metadata: {finalizers: [example.com/hold]}, rest: false}
    - {delete: Secret leaving, rest: false}
    - {create: Secret earlier, metadata: {annotations: {kubernetes.io/service-account.uid: earlier}}, rest: false}
    - {create: Secret orphan, metadata: {annotations: {kubernetes.io/service-account.name: absent}}, rest: false}
    - {create: Secret unlisted, rest: false}
    - {create: Secret plain, type: Opaque, rest: false}
    - create: Pod user
      spec:
        nodeName: absent
        imagePullSecrets: [{name: mounted-1}, {name: ""}]
        initContainers: [{name: init, image: init, envFrom: [{secretRef: {name: mounted-2}}]}]
        containers: [{name: web, image: web, env: [{name: KEY, valueFrom: {secretKeyRef: {name: mounted-3, key: token}}}]}]
        volumes:
        - {name: a, azureFile: {secretName: mounted-4, shareName: share}}
        - {name: b, cephfs: {monitors: [ceph], secretRef: {name: mounted-5}}}
        - {name: c, cinder: {volumeID: disk, secretRef: {name: mounted-6}}}
        - {name: d, flexVolume: {driver: flex, secretRef: {name: mounted-7}, options: {secretName: unused}}}
        - {name: e, projected: {sources: [{secret: {name: mounted-8}}]}}
        - {name: f, rbd: {monitors: [ceph], image: disk, secretRef: {name: mounted-9}}}
        - {name: g, secret: {secretName: mounted-10}}
        - {name: h, scaleIO: {gateway: gateway, system: system, volumeName: disk, secretRef: {name: mounted-11}}}
        - {name: i, iscsi: {targetPortal: portal, iqn: "iqn.2020-01.com.example:disk", lun: 0, secretRef: {name: mounted-12}}}
        - {name: j, storageos: {volumeName: disk, secretRef: {name: mounted-13}}}
        - {name: k, csi: {driver: disk.example.com, nodePublishSecretRef: {name: mounted-14}}}
    - patch: Pod user
      subresource: ephemeralcontainers
      spec: {ephemeralContainers: [{name: debug, image: debug, envFrom: [{secretRef: {name: mounted-15}}]}]}
    - {create: ConfigMap kube-apiserver-legacy-service-account-token-tracking}
    - *restart
    - {<<: *tracking, data: {since: never}}
    - *restart
    - {<<: *tracking, data: {since: "2999-01-01"}}
    - *restart
    - {<<: *tracking, data: {since: "2020-01-01"}}
    - {wait: 1, faults: [down, reject patch secrets, reject delete secrets]}
    - *restart
