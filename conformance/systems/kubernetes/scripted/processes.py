"""Builds the components of impl/ that a script needs: controller managers, the scheduler and kubelets.

It returns a start function for each instead of a running process, because execution.py starts a component afresh after each
injected crash.
"""

from collections.abc import Callable
from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules.conduct import MANAGER
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Handle, Running, Start
from kubeproof.impl.cloud import USER_AGENT
from kubeproof.impl.node import NO_BUGS, Kubelet, Machine
from kubeproof.impl.node.kubelet import pods_controller
from kubeproof.impl.scheduler import SchedulerProcess

SCHEDULER = "kube-scheduler"
KUBELET = "kubelet/"
REQUESTS_MAX = 2000
"""The clusters of scripts are so small that a turn with more requests will never end."""


def build_starters(script: Script, history: History) -> dict[str, Start]:
    """Return the function that starts each process, by the name of the process."""
    starters: dict[str, Start] = {}
    if script.controllers:
        starters[MANAGER] = partial(ControllerManager, script.controllers, release=script.release)
    if script.cloud_controllers:
        starters[USER_AGENT] = partial(
            ControllerManager, script.cloud_controllers(history.cloud), user_agent=USER_AGENT, release=script.release
        )
    if script.scheduler:
        starters[SCHEDULER] = partial(
            SchedulerProcess, min, configuration=script.scheduler.with_release(script.release), bugs=script.scheduler_bugs
        )
    for node, machine in history.machines.items():
        starters[KUBELET + node] = partial(Kubelet if script.has_heartbeats else _start_without_heartbeats, machine)
    return starters


def _start_without_heartbeats(machine: Machine, handle: Handle, notify: Callable[[], None]) -> Running:
    """Start only the part of a kubelet that runs pods."""
    return ControllerManager((pods_controller(machine, NO_BUGS),), handle, notify, KUBELET + machine.name)
