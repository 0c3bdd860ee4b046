"""`failover` predicts each cell that tools.incidents.matrix has recorded: a lasting fault, behind a real endpoint."""

import json
from datetime import datetime
from functools import cache
from itertools import pairwise, product
from math import inf

import pytest

from kubeproof.conformance.outages.inputs.faults import RESTARTING, VERBS
from kubeproof.conformance.outages.inputs.lasting import LASTING, fail_processes
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.inputs.records import ELECTED
from kubeproof.conformance.outages.result import Checker
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.failover import FailoverDetails
from tests.recorded import TESTDATA
from tools.incidents.endpoints import CONFIGURATIONS
from tools.incidents.matrix import ENDPOINTS, VIRTUAL_ADDRESSES
from tools.incidents.plane import PROGRAMS
from tools.incidents.single_faults import ROWS, VICTIM
from tools.incidents.truth import read_facts

CLIENTS = ("kept-connection", "new-connection")
QUIET_SHARE = 1 / 6
"""An outage has ended if nothing fails in this last part of a recording."""
RENEWAL_S = 3
"""A leader renews its Lease every 2 s, and the record has whole seconds."""
OF_KEEPALIVED = [*product(("lose-endpoint", "pause-endpoint"), VIRTUAL_ADDRESSES)]
"""A story can fail a virtual address as a whole, but not one process of keepalived."""


@cache
def load(row):
    """Return the facts of a row, and the times of its fault and its end."""
    facts = read_facts(TESTDATA / "matrix" / row)
    return facts, *(fact.start for fact in facts if fact.kind == "plan")


def measure(row, endpoint):
    """Return the seconds until the last failed write of each client, and until each Lease is renewed steadily."""
    facts, start, end = load(row)
    failures = {}
    for client in CLIENTS:
        writes = [fact for fact in facts if (fact.process, fact.kind) == (endpoint, client)]
        assert {write.value for write in writes if write.end < start} == {"ok"}
        failures[client] = [write.start for write in writes if write.value != "ok"]
    for lease in ELECTED:
        renewals = {
            datetime.fromisoformat(fact.value.split(" ")[1]).timestamp() for fact in facts if fact.kind == lease and fact.value
        }
        # The client may have missed the last renewal.
        times = sorted([*renewals, end - RENEWAL_S])
        failures[lease] = [later for earlier, later in pairwise(times) if later - earlier > RENEWAL_S]
    lengths = {name: max([start, *times]) - start for name, times in failures.items()}
    return {name: inf if length > (1 - QUIET_SHARE) * (end - start) else length for name, length in lengths.items()}


def read_row(row, name, texts, folder):
    files = [folder / f"{number}-{name}" for number in range(len(texts))]
    for file, text in zip(files, texts, strict=True):
        file.write_text(text)
    cluster = {
        "release": "1.34",
        "zones": {"a": {"control-plane": 3, "workers": 2}},
        "from": [*map(str, files)],
        "failures": [],
        "stories": {row: [ROWS[row].step]},
        **ROWS[row].description,
    }
    (folder / "cluster.json").write_text(json.dumps(cluster))
    spec = read_spec([str(folder / "cluster.json")], Limits())
    assert not spec.unmodelled
    return spec


def check_row(row, name, texts, folder):
    spec = read_row(row, name, texts, folder)
    return Checker(spec, 0, Limits()).check(row, spec.scripted[0]).get_details(FailoverDetails)


def predict(row, endpoint, folder):
    """Return the maxima of what is measured, from the endpoint's own configuration file."""
    machines = 3 if endpoint in VIRTUAL_ADDRESSES else 1
    details = check_row(row, endpoint, [(CONFIGURATIONS / endpoint).read_text()] * machines, folder)
    unknown = {name for name, times in details.times.items() if times.doubt}
    assert unknown <= ({*ELECTED} if "shared" in row else set())  # If a share of renewals fails, chance decides.
    maxima = {name: inf if times.worst is None else times.worst for name, times in details.times.items()}
    maxima |= dict.fromkeys(CLIENTS, maxima["api-writes"])
    if any(concern.is_effect and concern.hazard == "stuck_clients" for concern in details.concerns):
        maxima["new-connection"] = inf
    return {name: maximum for name, maximum in maxima.items() if name not in unknown}


def list_mistakes(real, maxima):
    """Yield what exceeds its maximum, and what is wrongly called permanent. One client that fails for ever will do."""
    for name in sorted(real.keys() & maxima.keys()):
        length = real[name]
        longest = max(real[client] for client in CLIENTS) if name in CLIENTS else length
        if length > maxima[name] or longest < maxima[name] == inf:
            yield name


@pytest.mark.parametrize(("row", "endpoint"), [cell for cell in product(ROWS, ENDPOINTS) if cell not in OF_KEEPALIVED])
def test_a_real_outage_ends_within_its_maximum_or_is_permanent_as_predicted(tmp_path, row, endpoint):
    real, maxima = measure(row, endpoint), predict(row, endpoint, tmp_path)
    assert [*list_mistakes(real, maxima)] == [], (real, maxima)


@pytest.mark.parametrize(("row", "endpoint"), OF_KEEPALIVED)
def test_a_process_of_keepalived_is_no_single_point_of_failure(row, endpoint):
    assert 0 < max(measure(row, endpoint).values()) < inf


@pytest.mark.parametrize(
    ("priorities", "setting", "move_s", "is_named"),
    [
        ([100], "", 4, True),
        ([101, 100], "", 4, True),
        ([102, 101, 100], "", 4, False),
        ([101, 100, 100], "", 4 + 5, True),
        ([101, 100, 100], "global_defs { vrrp_garp_master_delay 10 }", 4 + 10, True),
    ],
)
def test_a_tie_between_backups_and_the_back_off_of_tcp_delay_a_move(tmp_path, priorities, setting, move_s, is_named):
    """A real address moved after 3.6 s, or 8.6 s after a tie. A kept connection was then reset after 6.8 s or 13.4 s."""
    text = (CONFIGURATIONS / "keepalived-plain.conf").read_text() + setting
    texts = [text.replace("priority 100", f"priority {priority}") for priority in priorities]
    details = check_row("silence-machine", "keepalived.conf", texts, tmp_path)
    assert details.times["api-writes"].worst == 2 * (move_s + 1)
    assert any("equal priorities" in assumption for assumption in details.assumptions_made) == is_named


@pytest.mark.parametrize(
    ("row", "endpoint", "name", "wrong"),
    [
        ("pause-apiserver", "keepalived-plain.conf", "kept-connection", inf),
        ("pause-apiserver", "keepalived-plain.conf", "kept-connection", 142),
        ("silence-machine", "keepalived-plain.conf", "kept-connection", 10),
        ("lose-etcd", "haproxy-tcp.cfg", "new-connection", 1000),
        ("lose-apiserver", "haproxy-readyz.cfg", "kube-scheduler", 5),
        ("crash-after-election", "haproxy-readyz.cfg", "kube-controller-manager", 1000),
    ],
)
def test_a_planted_prediction_is_rejected(tmp_path, row, endpoint, name, wrong):
    assert [*list_mistakes(measure(row, endpoint), predict(row, endpoint, tmp_path) | {name: wrong})] == [name]


def test_each_lasting_fault_has_a_row():
    """A partition of one machine is `isolate`. test_slowness.py has the real runs of slow disks and links."""
    lasting = {verb for verb, manner in VERBS.items() if verb not in (*RESTARTING, "partition") and not manner.is_slow}
    assert {verb for row in ROWS.values() for verb in row.step if verb in VERBS} == lasting


def test_each_default_fault_of_a_static_pod_was_recorded(tmp_path):
    """The same verb is not enough: a story's API server passes its health checks unless it says otherwise."""
    texts = [(CONFIGURATIONS / ENDPOINTS[0]).read_text()]
    specs = [read_row(name, ENDPOINTS[0], texts, tmp_path) for name, row in ROWS.items() if not row.description]
    recorded = {fault for spec in specs for fault in spec.scripted[0].schedule}
    tried = [row for kind in LASTING for row in fail_processes(specs[0].plane, kind, VICTIM, PROGRAMS)]
    assert tried
    assert [name for name, schedule in tried if not recorded.issuperset(schedule)] == []
