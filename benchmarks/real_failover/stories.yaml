# cp-1 has the leaders of etcd, kube-controller-manager and kube-scheduler, and worker-1 has the pod of each workload.
# A step concerns all programs of its nodes, unless it names some. What is killed stays down. `seconds` is the story's length.
# `used-by` names the components that use the balancer, and `workers` has a letter for the zone of each worker (default: aabbcc).
# `haproxy` names the configuration of a real HAProxy, which then replaces the scripted balancer.
manager-crashes:
  steps: [{at: 0, do: kill, nodes: [cp-1], programs: [kube-controller-manager]}]
  seconds: 26
scheduler-crashes:
  steps: [{at: 0, do: kill, nodes: [cp-1], programs: [kube-scheduler]}]
  seconds: 26
leaders-terminate:
  steps: [{at: 0, do: terminate, nodes: [cp-1], programs: [kube-controller-manager, kube-scheduler]}]
  seconds: 26
api-server-crashes:
  steps: [{at: 0, do: kill, nodes: [cp-1], programs: [kube-apiserver]}]
  seconds: 28
etcd-leader-crashes:
  steps: [{at: 0, do: kill, nodes: [cp-1], programs: [etcd]}]
  seconds: 70
machine-lost:
  steps: [{at: 0, do: kill, nodes: [cp-1]}]
  seconds: 35
silent-machine:
  steps: [{at: 0, do: silence, nodes: [cp-1]}]
  seconds: 52
silent-balancer:
  used-by: [kube-controller-manager, kube-scheduler]
  steps: [{at: 0, do: silence, nodes: [cp-1]}]
  seconds: 75
silent-balancer-closes:
  used-by: [kube-controller-manager, kube-scheduler]
  closes-connections: true
  steps: [{at: 0, do: silence, nodes: [cp-1]}]
  seconds: 45
majority-lost:
  steps: [{at: 0, do: kill, nodes: [cp-1, cp-2]}]
  seconds: 60
majority-returns:
  steps: [{at: 0, do: kill, nodes: [cp-1, cp-2]}, {at: 40, do: start, nodes: [cp-1, cp-2]}]
  seconds: 75
everything-restarts:
  steps: [{at: 0, do: kill, nodes: [cp-1, cp-2, cp-3]}, {at: 0, do: start, nodes: [cp-1, cp-2, cp-3]}]
  seconds: 45
worker-lost:
  workloads:
    web: {kind: Deployment}
    db: {kind: StatefulSet}
    db-without-grace: {kind: StatefulSet, pod: {terminationGracePeriodSeconds: 0}}
    impatient: &impatient
      kind: Deployment
      pod: {tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 60}]}
  steps: [{at: 0, do: kill, nodes: [worker-1]}]
  seconds: 400
zone-lost:
  workloads: {impatient: *impatient}
  steps: [{at: 0, do: kill, nodes: [cp-1, worker-1, worker-2]}]
  seconds: 170
leader-dies-meanwhile:
  workloads: {impatient: *impatient}
  steps: [{at: 0, do: kill, nodes: [worker-1]}, {at: 95, do: kill, nodes: [cp-1], programs: [kube-controller-manager]}]
  seconds: 210
most-workers-lost:
  workers: aaaaa
  workloads: {impatient: *impatient}
  steps: [{at: 0, do: kill, nodes: [worker-1, worker-2, worker-3]}]
  seconds: 150
haproxy-silent-machine:
  haproxy: haproxy-closing.cfg
  steps: [{at: 0, do: silence, nodes: [cp-1]}]
  seconds: 35
haproxy-member-lost:
  haproxy: haproxy-closing.cfg
  steps: [{at: 0, do: kill, nodes: [cp-1], programs: [etcd]}]
  seconds: 35
haproxy-machine-lost:
  haproxy: haproxy-idle.cfg
  steps: [{at: 0, do: kill, nodes: [cp-1]}]
  seconds: 35
haproxy-idle-timeout:
  haproxy: haproxy-idle.cfg
  steps: [{at: 0, do: silence, nodes: [cp-1]}]
  seconds: 55
