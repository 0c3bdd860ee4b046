"""Alarms and the space quota (etcd server/etcdserver/api/v3alarm, server/storage/quota.go, apply/quota.go).

A member whose backend would exceed its quota raises NOSPACE through consensus. From then on, every member rejects puts and
grants, but serves reads and deletions. An operator must free space, and disarm the alarm.
"""

from kubeproof.impl.etcd.bugs import NO_BUGS, Bugs
from kubeproof.impl.etcd.requests import AlarmAction, AlarmMember, AlarmRequest, AlarmType
from kubeproof.impl.store.backend import Backend
from kubeproof.impl.store.records import KeyValue
from kubeproof.impl.store.requests import LeaseGrantRequest, PutRequest, RequestOp, TxnRequest

ALARMS = "alarm"
"""The name of etcd's bucket (server/storage/schema)."""

QUOTA_BYTES = 2 * 1024**3
"""etcd's default of --quota-backend-bytes."""
KV_OVERHEAD = 256
LEASE_OVERHEAD = 64
"""The bytes that etcd adds for a key with its value, and those that it counts for a lease, to check the quota."""


class AlarmStore:
    """The alarms that are stored in a backend."""

    def __init__(self, backend: Backend) -> None:
        self._backend = backend

    @property
    def alarms(self) -> tuple[AlarmMember, ...]:
        alarms: tuple[AlarmMember, ...] = self._backend.cluster.now.get(ALARMS, ())
        return alarms

    @alarms.setter
    def alarms(self, alarms: tuple[AlarmMember, ...]) -> None:
        self._backend.cluster.put(ALARMS, tuple(sorted({*alarms})))

    def is_raised(self, alarm: AlarmType) -> bool:
        """Whether any member has raised this alarm."""
        return any(each.alarm == alarm for each in self.alarms)

    def apply(self, request: AlarmRequest) -> tuple[AlarmMember, ...]:
        """Apply a request. Returns the alarms that were requested, raised or disarmed."""
        chosen = AlarmMember(request.member_id, request.alarm)
        if request.action == AlarmAction.GET:
            return tuple([each for each in self.alarms if request.alarm in (AlarmType.NONE, each.alarm)])
        if request.action == AlarmAction.ACTIVATE:
            if request.alarm == AlarmType.NONE:  # 3.4 raises such an alarm, which restricts nothing (etcd#13084).
                return ()
            self.alarms = (*self.alarms, chosen)
            return (chosen,)
        if chosen not in self.alarms:
            return ()
        self.alarms = tuple([each for each in self.alarms if each != chosen])
        return (chosen,)


class Space:
    """The size of the backend's file: a model of bbolt, which reuses the pages of removed records.

    The file is as large as the greatest size in use since the last defragmentation. Only records count, with their keys and
    values.
    """

    def __init__(self, backend: Backend) -> None:
        self._backend = backend
        self.in_use = self.size = 0
        self.measure()
        self.size = self.in_use

    def wrote(self, record: KeyValue) -> None:
        """Count a new record."""
        self.in_use += len(record.key) + len(record.value) + KV_OVERHEAD
        self.size = max(self.size, self.in_use)

    def measure(self) -> None:
        """Count all records again, after some were removed."""
        records = self._backend.key.now.values()
        self.in_use = sum([len(each.key) + len(each.value) + KV_OVERHEAD for each in records])


def cost(request: object, bugs: Bugs = NO_BUGS) -> int:
    """Return the number of bytes that a request may add. Requests that add none are served regardless of the quota."""
    match request:
        case PutRequest():
            return KV_OVERHEAD + len(request.key) + len(request.value)
        case TxnRequest():
            return max(_branch_cost(request.success, bugs), _branch_cost(request.failure, bugs))
        case LeaseGrantRequest():
            return LEASE_OVERHEAD
    return 0


def _branch_cost(operations: tuple[RequestOp, ...], bugs: Bugs) -> int:
    counted = [each for each in operations if not (isinstance(each, TxnRequest) and bugs.nested_puts_cost_nothing)]
    return sum([cost(each, bugs) for each in counted])
