"""Reads the files in which users have their control planes. Each reader adds to the same `Facts`.

    facts  texts  addresses                        what readers collect, and values that know their lines
    shapes  keywords                               what readers accept, so that a slip is not taken for an absent value
    dumps  kubeadm  cluster_api  k3s  talos        machines, processes and flags
    talos_kinds                                    the other documents of Talos, and which of them could matter
    talos_replacements                             the settings that a JSON patch discards
    registration                                   the taints and labels that these installers give to nodes
    authentication                                 the paths that anonymous requests may reach
    members                                        etcdctl's member list
    haproxy  keepalived  kube_vip                  the endpoint
    haproxy_sections  haproxy_syntax               the parts of its file, and the words that a line may have
    haproxy_checks                                 the request of a check, and the repair of one that has no effect
    clients                                        kubeconfigs, and the addresses of workloads
    scripts                                        the lines of other files that may change a setting
    provisioning                                   the commands that install a control plane
    installers                                     what is recognised, but not read

These files contain tokens and keys. So a reader copies only the values that it understands, and no message quotes any other.
"""
