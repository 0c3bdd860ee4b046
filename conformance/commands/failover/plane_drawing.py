"""Lays out the drawing of a control plane: a column for each machine, a box for each process, and a line for each connection."""

from typing import NamedTuple

from kubeproof.conformance.run.results.details.failover import PlaneLayout

COLUMN = 190
MARGIN = 16
BOX_HEIGHT = 28
LABEL_MAX = 24
API_SERVER = "kube-apiserver"
TOPS = {API_SERVER: 84, "etcd": 156}
"""The rows that lines connect. All other components follow below."""


class Box(NamedTuple):
    """A rectangle with its class in outages.css, its label, and the text that a pointer shows."""

    style: str
    x: int
    y: int
    width: int
    height: int
    label: str
    title: str


class Drawing(NamedTuple):
    """The shapes of a drawing. A line has the coordinates of both ends."""

    width: int
    height: int
    machines: list[Box]
    processes: list[Box]
    lines: list[tuple[int, int, int, int]]


def draw_plane(layout: PlaneLayout) -> Drawing:
    """Return the drawing of a plane."""
    zones = {process.machine: process.zone for process in layout.processes}
    lefts = {machine: COLUMN * number for number, machine in enumerate(sorted(zones, key=zones.__getitem__))}
    tops = dict(TOPS)
    for process in layout.processes:
        tops.setdefault(process.component, max(tops.values()) + BOX_HEIGHT + 8)
    width = COLUMN * len(lefts)
    height = max(tops.values()) + 2 * BOX_HEIGHT + 8
    top = tops[API_SERVER] - 12
    machines = []
    for machine, left in lefts.items():
        title = f"{machine} (zone {zones[machine]})" if zones[machine] else machine
        machines.append(Box("machine", left + 6, top, COLUMN - 12, height - top, _shorten(title), title))
    boxes = [_make_box("up", (width - COLUMN) // 2, 1, f"endpoint: {layout.endpoint}", f"leads to {', '.join(layout.backends)}")]
    lines = [(width // 2, BOX_HEIGHT + 1, lefts[server] + COLUMN // 2, tops[API_SERVER]) for server in layout.backends]
    for process in layout.processes:
        left = lefts[process.machine]
        label = process.component.removeprefix("kube-")
        if process.health != "up":
            label += f": {process.symptom or process.health}"
        title = f"{label}; uses {', '.join(process.uses)}" if process.uses else label
        boxes.append(_make_box("up" if process.health == "up" else "down", left, tops[process.component], label, title))
        if process.component == API_SERVER:
            start = left + COLUMN // 2, tops[API_SERVER] + BOX_HEIGHT
            lines += [(*start, lefts[member] + COLUMN // 2, tops["etcd"]) for member in process.uses]
    return Drawing(width, height, machines, boxes, lines)


def _make_box(style: str, left: int, top: int, label: str, title: str) -> Box:
    return Box(style, left + MARGIN, top, COLUMN - 2 * MARGIN, BOX_HEIGHT, _shorten(label), title)


def _shorten(label: str) -> str:
    return label if len(label) <= LABEL_MAX else f"{label[: LABEL_MAX - 1]}…"
