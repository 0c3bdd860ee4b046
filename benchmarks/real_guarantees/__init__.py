"""Tries to falsify 20 of the guarantees that `kubeproof prove` prints, on a real control plane.

Method: a reader who knew only the manual and the default output of `prove` listed the 53 guarantees about the API
server, the scheduler, the controllers, the nodes and leader election that need no release after Kubernetes 1.34, and
drew 20 with `random.Random(20270103).sample`. Each has one function here, which plays the best counterexample that the
reader found within the printed assumptions. Each ends with one of four verdicts:

- survived: the attack has demonstrably taken place, and the guarantee held. The score counts only these.
- reworded: it was false as it was drawn, but only for values that its assumptions exclude today.
- BROKEN: it is false as kubeproof states it today.
- untried: a request failed, a program exited, or other evidence of the attack is missing.

The exit code is 1 if a guarantee is broken or untried.

The programs etcd, kube-apiserver, kube-controller-manager and kube-scheduler come from the PATH. No kubelet runs: the
experiments write the statuses of pods and nodes. An experiment that finds nothing is weak evidence, since it is short
and few races are forced. Run it in a network namespace that has only loopback:

    unshare --net sh -c 'ip link set lo up && python -m benchmarks.real_guarantees'
"""
