# The shipped procedures, in the steps that users write. NODE is the machine that one runs on, and NEW and OTHER are new ones.
# A step is skipped if the machine lacks its component, if there is no balancer for it, or if it has no version to set.

# cmd/kubeadm/app/cmd/join.go starts the kubelet with the API server, before phases/etcd/local.go has promoted the member.
kubeadm-join:
- {set-version: NODE}
- {add-learner: NODE}
- {start: NODE}
- {promote: NODE}

# The same without the feature gate EtcdLearnerMode.
kubeadm-join-voter:
- {set-version: NODE}
- {add-voter: NODE}
- {start: NODE}

# cmd/kubeadm/app/cmd/reset.go. Its phase remove-etcd-member only warns of a refusal, and deletes the data anyway.
kubeadm-reset:
- {remove-member: NODE, ignore-refusal: true}
- {stop: NODE, after: 5s}

# cmd/kubeadm/app/phases/upgrade/staticpods.go
kubeadm-upgrade:
- {restart: etcd on NODE}
- {stop: kube-apiserver on NODE, after: apiserver-start}
- {set-version: kube-apiserver on NODE}
- {start: kube-apiserver on NODE}
- {stop: [kube-controller-manager on NODE, kube-scheduler on NODE], after: apiserver-start}
- {set-version: [kube-controller-manager on NODE, kube-scheduler on NODE]}
- {start: [kube-controller-manager on NODE, kube-scheduler on NODE]}

kubeadm:
- {run: kubeadm-reset on NODE}
- {run: kubeadm-join on NODE, after: 1m}

one-to-three:
- {create: NEW, like: NODE}
- {run: kubeadm-join on NEW}
- {create: OTHER, like: NODE}
- {run: kubeadm-join on OTHER, after: 1m}

# reconcilePreTerminateHook of KubeadmControlPlane. Only then does the infrastructure provider delete the machine.
cluster-api-delete:
- {move-leader: NODE}
- {remove-member: NODE, after: 1s}
- {stop: NODE, after: machine-stop}
- {remove-backend: NODE, after: 0s}

# rollingUpdate of KubeadmControlPlane scales up while it has fewer than replicas + maxSurge machines, and otherwise down.
cluster-api:
- {create: NEW, like: NODE}
- {run: kubeadm-join on NEW}
- {run: cluster-api-delete on NODE, after: 1m}

cluster-api-surge-0:
- {run: cluster-api-delete on NODE}
- {create: NEW, like: NODE}
- {run: kubeadm-join on NEW, after: 1m}

# pkg/etcd/etcd.go of k3s. A server is one process, which listens from its start.
k3s-join:
- {set-version: NODE}
- {add-learner: NODE}
- {start: NODE}
- {promote: NODE}

# pkg/etcd/member_controller.go of k3s and RKE2 removes the member of a deleted Node. Its server runs on until it is uninstalled.
k3s-delete:
- {remove-member: NODE, needs: api}
- {stop: NODE, after: machine-stop}

# scripts/upgrade.sh of k3s-upgrade replaces the program, and sends SIGTERM. The containers of the node run on.
k3s-upgrade:
- {stop: [etcd on NODE, kube-apiserver on NODE, kube-controller-manager on NODE, kube-scheduler on NODE]}
- {set-version: NODE}
- {start: [etcd on NODE, kube-apiserver on NODE, kube-controller-manager on NODE, kube-scheduler on NODE]}

k3s:
- {run: k3s-delete on NODE}
- {run: k3s-join on NODE, after: 1m}

# RKE2 joins with the code of k3s, but writes the static pod of the API server only after etcd is ready.
rke2-join:
- {set-version: NODE}
- {add-learner: NODE}
- {start: etcd on NODE}
- {promote: NODE}
- {start: NODE, after: 2s}

# The restarted server writes all static pods anew. They are taken to be down together.
rke2-upgrade:
- {run: k3s-upgrade on NODE}

rke2:
- {run: k3s-delete on NODE}
- {run: rke2-join on NODE, after: 1m}

# The service etcd of Talos promotes its own learner, and the static pods wait until that service is healthy.
talos-join:
- {run: rke2-join on NODE}

# Sequencer.Reset of Talos runs RemoveAllPods before LeaveEtcd.
talos-reset:
- {stop: [kube-apiserver on NODE, kube-controller-manager on NODE, kube-scheduler on NODE]}
- {remove-member: NODE, after: 5s}
- {stop: NODE, after: 5s}

# pkg/cluster/kubernetes/talos_managed.go leaves etcd alone. It upgrades all API servers before any other component, so on a
# single node, only that one gets its version.
talos-upgrade:
- {stop: kube-apiserver on NODE}
- {set-version: kube-apiserver on NODE}
- {start: kube-apiserver on NODE}
- {restart: kube-controller-manager on NODE, after: 1m}
- {restart: kube-scheduler on NODE, after: 30s}

talos:
- {run: talos-reset on NODE}
- {run: talos-join on NODE, after: 1m}

# The order of etcd's guide "Runtime reconfiguration", for a machine without an API server.
etcd:
- {remove-member: NODE}
- {stop: NODE, after: 5s}
- {add-learner: NODE}
- {start: NODE}
- {promote: NODE}
