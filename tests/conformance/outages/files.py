"""Files of each kind that `kubeproof failover` reads. Every secret in them is SECRET."""

from textwrap import indent

SECRET = "s3cr3t0123"
ZONES = "zones: {a: {control-plane: 3, workers: 2}}\n"
KUBE_VIP = f"""\
apiVersion: v1
kind: Pod
metadata: {{name: kube-vip, namespace: kube-system}}
spec:
  containers:
  - name: kube-vip
    image: kube-vip:v1.2.0
    env:
    - {{name: cp_enable, value: "true"}}
    - {{name: vip_leaseduration, value: "30"}}
    - {{name: address, value: 192.0.2.10}}
    - {{name: bgp_peerpass, value: {SECRET}}}
"""
DAEMON_SET = f"""\
apiVersion: apps/v1
kind: DaemonSet
metadata: {{name: vip}}
spec:
  template:
    spec:
      containers:
      - name: main
        image: kube-vip/kube-vip:v0.8.0
        args: [manager, --controlplane, --peerPass, {SECRET}]
"""
CLUSTER_API = f"""\
apiVersion: controlplane.cluster.x-k8s.io/v1beta1
kind: KubeadmControlPlane
metadata:
  name: ${{CLUSTER_NAME}}
spec:
  replicas: ${{COUNT:=5}}
  version: ${{VERSION}}
  kubeadmConfigSpec:
    clusterConfiguration:
      controllerManager:
        extraArgs: {{cloud-provider: external, leader-elect-lease-duration: 1m}}
    joinConfiguration:
      discovery: {{bootstrapToken: {{token: {SECRET}}}}}
    files:
    - path: /etc/kubernetes/manifests/kube-vip.yaml
      content: |
{indent(KUBE_VIP, " " * 8)}---
apiVersion: v1
kind: Secret
metadata: {{name: "${{CLUSTER_NAME}}"}}
stringData: {{password: {SECRET}}}
"""
CLUSTER_CLASS = """\
apiVersion: cluster.x-k8s.io/v1beta1
kind: Cluster
spec:
  topology: {class: usual, controlPlane: {replicas: 3}, workers: {machinePools: [{replicas: 2}]}}
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta1
kind: KubeadmControlPlaneTemplate
metadata: {name: plane}
spec: {template: {spec: {kubeadmConfigSpec: {clusterConfiguration: {scheduler: {extraArgs: {kube-api-qps: "7"}}}}}}}
---
apiVersion: cluster.x-k8s.io/v1beta1
kind: ClusterClass
metadata: {name: usual}
spec:
  controlPlane: {ref: {name: plane, kind: KubeadmControlPlaneTemplate}}
  patches:
  - definitions:
    - selector: {kind: KubeadmControlPlaneTemplate}
      jsonPatches:
"""
K3S = f"""\
cluster-init: true
kube-controller-manager-arg:
- bind-address=0.0.0.0
- --node-monitor-grace-period=20s
token: {SECRET}
kubelet-arg: max-pods=200
"""
RKE2 = f"""\
server: https://{{{{ hostvars['first'].address }}}}:9345
node-name: {{{{ inventory_hostname }}}}
token: {SECRET}
etcd-arg+: [election-timeout=8000]
"""
TALOS = f"""\
version: v1alpha1
machine:
  type: controlplane
  token: {SECRET}
  network:
    interfaces:
    - interface: eth0
      vip: {{ip: 192.0.2.10, hcloud: {{apiToken: {SECRET}}}}}
  features: {{kubePrism: {{enabled: true}}}}
cluster:
  controlPlane: {{endpoint: "https://192.0.2.10:6443"}}
  apiServer: {{image: "kube-apiserver:v1.35.2"}}
  etcd:
    ca: {{key: {SECRET}}}
    extraArgs: {{election-timeout: "2000"}}
---
{{apiVersion: v1alpha1, kind: WireguardConfig, privateKey: {SECRET}}}
"""
TALHELPER = """\
clusterName: home
kubernetesVersion: v1.35.2
endpoint: https://192.0.2.10:6443
nodes:
- {hostname: m1, ipAddress: 192.0.2.1, controlPlane: true}
- {hostname: m2, ipAddress: 192.0.2.2, controlPlane: true}
- {hostname: w1, ipAddress: 192.0.2.3}
controlPlane:
  networkInterfaces: [{interface: eth0, vip: {ip: 192.0.2.10}}]
  patches:
  - |
    cluster: {etcd: {extraArgs: {election-timeout: "3000"}}}
"""
HAPROXY = f"""\
defaults
  timeout connect 1s
  timeout client 1m
  timeout server 20000
  default-server inter 5s
listen stats
  stats auth admin:{SECRET}
listen k8s-ingress
  bind :443
  server worker 192.0.2.11:443 check inter 9s
frontend front
  bind :8443
  default_backend back
backend back
  option httpchk
  http-check send meth GET uri /readyz hdr Authorization "Bearer {SECRET}"
  default-server check check-ssl fall 2  # inter 7s
  server one 192.0.2.1:6443
  server two 192.0.2.2:6443
  server three 192.0.2.3:6443
"""
KEEPALIVED = f"""\
! A comment {{
vrrp_script check {{
  script "curl -sfk -u admin:{SECRET} https://localhost:6443/readyz"
  interval 3
  fall 2
}}
vrrp_instance one
{{
  priority 100
  advert_int 2
  authentication {{ auth_pass {SECRET} }}
  virtual_ipaddress {{ 192.0.2.10/24 dev eth0 }}
  track_script {{
    check
  }}
}}
"""
MEMBERS = f"""\
$ etcdctl --user root:{SECRET} member list
a1, started, m1, https://192.0.2.1:2380, https://192.0.2.1:2379, false
a2, started, m2, https://192.0.2.2:2380, https://192.0.2.2:2379, false
a3, unstarted, , https://192.0.2.3:2380, , false
a4, started, m4, https://192.0.2.4:2380, https://192.0.2.4:2379, true
"""
ALL = {
    "kube-vip": KUBE_VIP,
    "daemon-set": DAEMON_SET,
    "cluster-api": CLUSTER_API,
    "k3s": K3S,
    "k3s-with-sql": f"datastore-endpoint: mysql://k3s:{SECRET}@tcp(db:3306)/k3s\nkube-apiserver-arg: [novel={SECRET}]\n",
    "k3s-with-etcd": f"datastore-endpoint: https://root:{SECRET}@e1:2379,https://e2:2379\ntls-san: api\n",
    "rke2": RKE2,
    "talos": TALOS,
    "talos-without-prism": TALOS.replace("enabled: true", "enabled: false"),
    "haproxy": HAPROXY,
    "keepalived": KEEPALIVED,
    "both": KEEPALIVED + HAPROXY.replace(":8443", ":6443"),
    "members": MEMBERS,
}
