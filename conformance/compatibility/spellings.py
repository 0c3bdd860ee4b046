"""The former names of commands and options. They keep working, but only `kubeproof help --all` lists them."""

from __future__ import annotations

FORMER_COMMANDS = {
    "report": "This is a former spelling of `kubeproof check --report report.html`.",
    "failover-time": "This is a former spelling of `kubeproof failover --lease DURATION`.",
}
"""The commands, with the first sentences of their help."""
FORMER_OPTIONS = {
    "apiserver": {"--custom-fault": "--fault", "--duration": "--seconds"},
    "compare": {"--jobs": "--threads"},
    "explore": {"--jobs": "--threads"},
    "failover": {"--step-down": "--releases"},
    "failover-time": {"--step-down": "--releases"},
    "kubernetes": {"--duration": "--seconds"},
    "manifests": {"--event": "--faults"},
    "schedule": {"--scheduler-config": "--config", "--scheduler-plugins": "--plugins"},
    "serve": {"--faults": "--chaos"},
    "simulate": {"--set": "--option"},
    "store": {"--duration": "--race-seconds"},
}
"""By the last word of a command's name, the former name of each option that has one."""
