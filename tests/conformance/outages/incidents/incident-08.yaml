# There is a balancer, but the kubelets of all masters use the first master.
release: 1.15
machines:
  cp-1: {runs: [etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubelet], uses: {kubelet: [cp-1]}}
  cp-2: {runs: [etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubelet], uses: {kubelet: [cp-1]}}
  cp-3: {runs: [etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kubelet], uses: {kubelet: [cp-1]}}
endpoint: balancer
