"""The oracle for what `check` states about a control plane: the client's record of the incidents of tools/incidents.

It reads no message of any log. A statement is contradicted at a moment if the record refutes it during the whole tolerance
around that moment. So a statement of any length is rejected if it was not true at about that time.
"""

import re
from bisect import bisect
from collections import defaultdict
from datetime import UTC, datetime
from functools import cached_property
from itertools import groupby, pairwise
from random import Random
from typing import NamedTuple

from tests.conformance.systems.kubernetes.logs.file_layouts import rearrange
from tools.incidents.lines import move_near, read_lines
from tools.incidents.truth import read_facts

MEMBERS = ("etcd-cp-1", "etcd-cp-2", "etcd-cp-3")
LEASES = ("kube-controller-manager", "kube-scheduler")
EARLY_S = 5
"""A statement may start this early, since the client's request takes up to 3 s and is repeated each second."""
LATE_S = 12
"""A statement may outlast its truth by this: etcd's request times out after 7 s, and it probes its peers every 5 s."""
LEASE_LATE_S = 20
"""A Lease lasts for 15 s, and a candidate looks at it every 2 to 4.4 s."""
RENEWAL_S = 4
"""A holder renews every 2 s, and the record has whole seconds."""
EVIDENT_S = 30
"""What has lasted this long must be stated, if no log is omitted."""


class Statement(NamedTuple):
    """A state of the result, or with the subject `outage` one of its outages. `file` is the pod whose log it cites.

    The value `doubtful` claims only that some part of a service fails.
    """

    subject: str
    name: str
    value: str
    start: float
    end: float
    is_open: bool = False
    file: str = ""

    def __repr__(self):
        return f"{self.subject} {self.name!r} {self.value!r} from {format_time(self.start)} to {format_time(self.end)}"


class Excerpt(NamedTuple):
    """The part of a recording that `check` gets. `omitted` has names of files. With a `layout`, they are renamed and split."""

    start: int
    end: int
    omitted: frozenset[str] = frozenset()
    layout: str = ""


def format_time(time):
    return f"{datetime.fromtimestamp(time, UTC):%H:%M:%S}"


class Recording:
    def __init__(self, folder):
        self.folder = folder
        self.series = defaultdict(list)
        self.renewals = defaultdict(set)
        self.nodes = {}
        facts = read_facts(folder)
        for fact in facts:
            self.series[fact.process, fact.kind].append(fact)
            if fact.value and fact.kind in LEASES:
                holder, renewed = fact.value.split(" ")
                self.renewals[fact.kind, int(datetime.fromisoformat(renewed).timestamp())].add(holder.partition("_")[0])
            elif fact.value and fact.kind == "status":
                self.nodes[fact.value.split()[1]] = fact.process.removeprefix("etcd-")
        self.servers = sorted({fact.process for fact in facts if fact.process.startswith("kube-apiserver")})
        self.plan = {fact.value: int(fact.start) for fact in self.series["", "plan"]}
        self.start = int(min(fact.start for fact in facts))
        # The recorder finally kills what still runs, which is not in the record.
        self.end = self.plan["end"] + (1 if "shutdown" in self.plan else -1)

    @cached_property
    def logs(self):
        return {log.name: list(read_lines(log, self._find_start(log.name))) for log in sorted(self.folder.glob("logs/*"))}

    def _find_start(self, log):
        pod, number, _ = log.split(".")
        facts = self.series[pod, "process"]
        restarts = [fact for before, fact in pairwise(facts) if fact.value == "running" and before.value != "paused"]
        return [facts[0], *restarts][int(number)].start

    def choose_excerpt(self, random, *, omits):
        start = random.choice([self.start, random.randrange(self.start, self.end - EVIDENT_S)])
        end = min(self.end, random.randrange(start + 10, self.end + 10))
        if not omits:
            return Excerpt(start, end)
        # People lack single files, or all those of a node or of a component.
        groups = random.choice([list(self.logs), [*MEMBERS, *self.servers, *LEASES], ["cp-1", "cp-2", "cp-3"], ["etcd", "kube-"]])
        lost = random.sample(groups, random.randrange(1, len(groups)))
        return Excerpt(start, end, frozenset(name for name in self.logs if any(group in name for group in lost)))

    def write(self, excerpt, folder):
        """Write the logs that have a line in the excerpt. Returns the time of the last line, and the pod of each path."""
        logs = {}
        for name in sorted(self.logs.keys() - excerpt.omitted):
            if kept := [(time, line) for time, line in self.logs[name] if excerpt.start <= time < excerpt.end]:
                logs[name] = kept
        files = [(name, name, lines) for name, lines in logs.items()]
        if excerpt.layout:
            files = list(rearrange(logs, excerpt.layout, Random(excerpt.end)))
        for path, _, lines in files:
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text("".join(line for _, line in lines))
        last_line = max((lines[-1][0] for lines in logs.values()), default=None)
        return last_line, {path: name.partition(".")[0] for path, name, _ in files}

    def read_statements(self, incident, last_line, pods):
        for state in incident.get("states", []):
            statement = self._read_statement(state, pods)
            if (statement.subject, statement.value) == ("election", "crashed"):
                # This is about every candidate in these logs.
                candidates = {pod for pod in pods.values() if pod.startswith(statement.name.removeprefix("kube-system/"))}
                yield from (statement._replace(subject="candidate", name=pod) for pod in sorted(candidates))
            elif statement.subject == "dependency":
                # This says that some requests fail, and not that all do.
                yield statement._replace(subject="api", name="", value="doubtful")
            elif statement.subject == "witness":
                subject = "apiserver" if statement.name.startswith("kube-apiserver") else "candidate"
                yield statement._replace(subject=subject, value="failing" if statement.value == "lost" else statement.value)
            else:
                yield statement
        for state in incident.get("outages", []):
            outage = self._read_statement(state, pods)
            # A doubtful outage says only until when the logs show it, and that they show no recovery.
            is_partial = outage.subject in ("witness", "dependency")
            value = "doubtful" if outage.value in ("doubtful", "crashed") or is_partial else "lost"
            end = last_line if outage.is_open and value == "lost" else outage.end
            yield outage._replace(subject="outage", name="", value=value, end=end)

    def limit_to_logs(self, statement, excerpt):
        """End a shutdown at the start of a later process whose log is omitted, since nothing else shows that start."""
        if (statement.subject, statement.value) != ("apiserver", "stopped"):
            return statement
        starts = [self._find_start(log) for log in excerpt.omitted if log.startswith(statement.name)]
        return statement._replace(end=min([statement.end, *(start for start in starts if start > statement.start)]))

    def has_untimed_log(self, excerpt):
        """Whether a process has ended before its logger started. Only the name of its file tells when that was."""
        return any(lines[-1][0] == self._find_start(log) < excerpt.end for log, lines in self.logs.items() if lines)

    def _read_statement(self, state, pods):
        witness = next((pod for path, pod in pods.items() if state["file"].endswith(path)), state["file"])

        def translate(name):
            """Return the pod of the files after which something is named. Of several, the cited one is meant."""
            named = {pod for path, pod in pods.items() if name and name in path}
            if witness in named:
                return witness
            return named.pop() if len(named) == 1 else name

        subject, name, value = state["subject"], state["name"], state["value"]
        if subject in ("lease", "leader"):
            value = translate(value)
        elif subject != "election":
            name = translate(name)
        times = (move_near(state[key], self.start) for key in ("start", "end"))
        return Statement(subject, name, value, *times, state["is_open"], witness)

    def find_contradiction(self, statement):
        """Return the first second at which the record contradicts a statement, or None."""
        late_s = LEASE_LATE_S if statement.subject in ("lease", "election", "candidate") else LATE_S
        for second in range(int(statement.start), int(statement.end) + 1):
            if not any(self._allows(statement, time) for time in range(second - late_s, second + EARLY_S + 1)):
                return second
        return None

    def list_evident(self, excerpt):
        """Yield the troubles that lasted long within an excerpt. The first start and the shutdown are none."""
        seconds = range(max(excerpt.start, min(self.plan.values())), min(excerpt.end, self.plan.get("shutdown", self.end)))
        troubles = {second: set(self._list_troubles(second)) for second in seconds}
        for trouble in sorted(set().union(*troubles.values())):
            for is_present, run in groupby(seconds, lambda second, trouble=trouble: trouble in troubles[second]):
                times = list(run)
                if is_present and len(times) >= EVIDENT_S:
                    # The logs may already show a recovery that the client is about to observe.
                    later = range(times[-1], excerpt.end + LATE_S)
                    is_open = all(trouble in self._list_troubles(time) for time in later)
                    yield Statement(*trouble, times[0], times[-1], is_open)

    def is_stated(self, trouble, statements, excerpt):
        """Whether enough is said. Without the start of a trouble, the logs may not show who has failed, so a doubt will do."""
        has_start = trouble.start >= excerpt.start + EARLY_S
        if trouble.subject == "member":
            if not has_start:
                return True
            values = ["unreachable", "stopped", "crashed", "removed", "failing"]
        else:
            values = [trouble.value] if has_start else [trouble.value, "doubtful"]
        return any(
            statement.subject == trouble.subject
            and statement.value in values
            and (not trouble.name or self._find_node(statement.name) == trouble.name)
            and statement.start <= trouble.end
            and (statement.is_open if trouble.is_open else statement.end >= trouble.start)
            for statement in statements
        )

    def ends_degraded(self):
        """Whether each API server has failed a write shortly before the end, although some others may have succeeded."""
        seconds = range(self.end - EVIDENT_S, self.end)
        return all(any(self._get(server, "write", second) != "ok" for second in seconds) for server in self.servers)

    def ends_amid_failures(self, excerpt):
        """Whether an API server fails in the last second, and the others have failed too recently for their logs to tell."""
        seconds = range(excerpt.end - LATE_S, excerpt.end)
        failed = [[self._get(server, "write", second) != "ok" for second in seconds] for server in self.servers]
        return all(map(any, failed)) and any(own[-1] for own in failed)

    def is_split(self, time):
        return any(self._get(member, "data", time) == "separate" for member in MEMBERS)

    def _list_troubles(self, time):
        if not self._accepts_writes(time):
            yield "outage", "", "lost"
        if any(self._count_misconfigured(lease, time) == len(self.servers) for lease in LEASES):
            yield "outage", "", "doubtful"  # The logs cannot show that there is no further candidate.
        if not self._has_quorum(time):
            yield "quorum", "", "lost"
        if self.is_split(time) and all(self._get(member, "write", time) == "ok" for member in MEMBERS):
            yield "stores", "", "split"
        for member in MEMBERS:
            if self._get(member, "process", time) != "running":
                yield "member", member.removeprefix("etcd-"), "unreachable"

    def _allows(self, statement, time):
        node = self._find_node(statement.name)
        member = f"etcd-{node}"
        server = f"kube-apiserver-{node}"
        match statement.subject, statement.value:
            case "member", "up":
                return self._get(member, "process", time) in ("running", "stopping")
            case "member", "unreachable":
                # An isolated member cannot tell on which side the fault is.
                witness = f"etcd-{self._find_node(statement.file)}"
                return member in MEMBERS and (
                    self._is_unreachable(member, time) or self._get(witness, "network", time) == "isolated"
                )
            case "member", "stopped":
                return self._was(member, ("stopping", "stopped"), time)
            case "member", "crashed":
                return self._was(member, ("killed", "exited"), time)
            case "member", "removed":
                # --force-new-cluster removes the peers. No member exits by itself for another reason.
                return self._was(member, ("exited",), time)
            case "member", "leaderless" | "failing":
                return self._get(member, "write", time) != "ok" or self._is_electing(time)
            case "cluster", cluster:
                return self._get_cluster(member, time) == cluster
            case "quorum", "doubtful":
                return any(self._get(name, "write", time) != "ok" for name in MEMBERS) or self._is_electing(time)
            case "quorum", "present":
                return self._has_quorum(time)
            case "quorum", "lost":
                return not self._has_quorum(time) or self._is_electing(time)
            case "leader", leader:
                elected = self._find_node(leader)
                return elected in self._list_leaders(time) or self._is_starting(f"etcd-{elected}", time)
            case "alarm", alarm:
                return any(alarm in (self._get(name, "alarms", time) or "") for name in MEMBERS)
            case "stores", "split" | "doubtful":
                return self.is_split(time)
            case "apiserver", "serving":
                return self._get(server, "write", time) == "ok" or self._get(server, LEASES[0], time) is not None
            case "apiserver", "failing":
                return server in self.servers and self._get(server, "write", time) != "ok"
            case "apiserver", "stopped":
                return self._was(server, ("stopping", "stopped", "killed", "exited"), time)
            case "apiserver", "crashed":
                return self._has_crashed(server, time)
            case "candidate", "crashed":
                return self._has_crashed(statement.name, time)
            case "api", "present":
                return self._accepts_writes(time)
            case "api", "lost":
                return not self._accepts_writes(time)
            case "api", "doubtful":
                return any(self._get(name, "write", time) != "ok" for name in self.servers)
            case "candidate", "stopped":
                return self._was(statement.name, ("stopping", "stopped"), time)
            case "candidate", "failing" if self._get(statement.name, "network", time) == "isolated":
                return True
            case "candidate", "failing":
                return self._get(server, "write", time) != "ok" or self._get(server, LEASES[0], time) is None
            case "election", "doubtful":
                return (
                    any(self._get(name, "write", time) != "ok" for name in self.servers)
                    or not self._list_holders(statement.name, time)
                    or self._count_misconfigured(statement.name, time) > 0
                )
            case "election", "present":
                return bool(self._list_holders(statement.name, time))
            case "lease", "" if len(self._list_holders(statement.name, time)) > 1:
                return True  # A released Lease is taken before the next renewal is due.
            case ("lease", "") | ("election", "lost"):
                return not self._list_holders(statement.name, time)
            case "lease", holder:
                return self._find_node(holder) in self._list_holders(statement.name, time)
            case "outage", "doubtful":
                parts = [("quorum", ""), ("stores", ""), *(("election", lease) for lease in LEASES)]
                return any(self._allows(statement._replace(subject=subject, name=name), time) for subject, name in parts)
            case "outage", "lost":
                is_led = all(self._list_holders(lease, time) for lease in LEASES)
                return not (self._accepts_writes(time) and is_led) or self.is_split(time)
        raise AssertionError(f"the oracle does not know the statement {statement}")

    def _get(self, process, kind, time):
        """Return the value of the latest fact that starts before the end of a second."""
        series = self.series[process, kind]
        count = bisect(series, time + 0.95, key=lambda fact: fact.start)
        return series[count - 1].value if count else None

    def _was(self, process, states, time):
        """Whether a process was in one of the states during a second. A restart may take less."""
        entered = [fact.value for fact in self.series[process, "process"] if int(fact.start) == time]
        return any(state in states for state in [self._get(process, "process", time), *entered])

    def _has_crashed(self, process, time):
        """Whether a process has ended, and no later one has worked. One with wrong flags never does."""
        if self._was(process, ("killed", "exited"), time) or self._get(process, "flags", time) == "wrong":
            return True
        exits = [fact.start for fact in self.series[process, "process"] if fact.value == "exited" and fact.start < time]
        server = f"kube-apiserver-{self._find_node(process)}"
        return bool(exits) and all(self._get(server, "write", second) != "ok" for second in range(int(exits[-1]), time + 1))

    def _count_misconfigured(self, lease, time):
        candidates = (server.replace("kube-apiserver", lease.removeprefix("kube-system/")) for server in self.servers)
        return sum(self._get(candidate, "flags", time) == "wrong" for candidate in candidates)

    def _find_node(self, name):
        """Return the node that a name stands for. Logs also know a member by its id or its address."""
        if match := re.search(r"(?:cp-|127\.0\.0\.1|192\.0\.2\.1)(\d)", name):
            return f"cp-{match[1]}"
        return next((node for member_id, node in self.nodes.items() if member_id[:8] in name), name)

    def _get_cluster(self, member, time):
        """Return the cluster id that a member reported last. It stays in that cluster while it is down."""
        statuses = (self._get(member, "status", second) for second in range(time, self.start, -1))
        return next(filter(None, statuses), "").partition(" ")[0]

    def _is_starting(self, member, time):
        """Whether a member runs and does not serve clients yet. It may already win an election."""
        return self._get(member, "process", time) == "running" and self._get(member, "status", time) is None

    def _is_unreachable(self, member, time):
        return (
            self._get(member, "status", time) is None
            or self._was(member, ("stopping", "stopped", "killed"), time)
            or self._get(member, "network", time) == "isolated"
            or self._get(member, "data", time) == "separate"
        )

    def _has_quorum(self, time):
        return any(self._get(name, "write", time) == "ok" or self._get(name, "alarms", time) is not None for name in MEMBERS)

    def _is_electing(self, time):
        """Whether the leader changes. A request may wait for that, and succeed."""
        return self._list_leaders(time) != self._list_leaders(time - 1)

    def _accepts_writes(self, time):
        return any(self._get(server, "write", time) == "ok" for server in self.servers)

    def _list_leaders(self, time):
        statuses = filter(None, (self._get(member, "status", time) for member in MEMBERS))
        return {self.nodes.get(status.split()[2]) for status in statuses} - {None}

    def _list_holders(self, lease, time):
        name = lease.removeprefix("kube-system/")
        assert name in LEASES
        return {node for second in range(time - RENEWAL_S, time + 1) for node in self.renewals[name, second]}
