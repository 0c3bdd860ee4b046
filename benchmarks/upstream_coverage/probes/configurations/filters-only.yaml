apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- percentageOfNodesToScore: 100
  plugins:
    preFilter: {disabled: [{name: VolumeZone}]}
    postFilter: {disabled: [{name: "*"}]}
    preScore: {disabled: [{name: "*"}]}
    score: {disabled: [{name: "*"}]}
