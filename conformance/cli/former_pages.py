"""The names of pages that the manual once had. `kubeproof help` prints the page that has their content now."""

FORMER_PAGES = {
    "after-a-failover.md": "checking-kubernetes.md",
    "bundles.md": "checking-kubernetes.md",
    "control-plane-files.md": "failover.md",
}
