resources: [crd.yaml, manager.yaml]
