"""Names the bugs of etcd's quota and alarms that upstream has fixed, where one of them explains a recorded response exactly.

They are violations even so. The name tells a user which release to take, and is the key by which `--accepted` lists the bug.
"""

from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.systems.store.recorded_responses.recorded import Error
from kubeproof.impl.etcd.alarms import cost
from kubeproof.impl.etcd.applier import Applier
from kubeproof.impl.etcd.bugs import Bugs
from kubeproof.impl.etcd.errors import ErrNoSpace
from kubeproof.impl.etcd.requests import AlarmAction, AlarmMember, AlarmRequest, AlarmResponse, AlarmType
from kubeproof.impl.etcd.sole_member import Request, Response
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import TxnRequest


class KnownBug(NamedTuple):
    """A bug with its report, and the first releases without it."""

    reference: str
    fixed_in: str


UNTYPED_ALARM = KnownBug("etcd#13084", "3.5.0")
FREE_TRANSACTION_REFUSED = KnownBug("etcd#14254", "3.4.20 and 3.5.7")
NESTED_PUT_SERVED = KnownBug("etcd#22134", "3.5.33, 3.6.14 and 3.7.1")


def find_known_bug(
    applier: Applier, request: Request, expected: Response | StoreError, got: Response | None, err: Error | None
) -> KnownBug | None:
    """Return the bug that explains why a server has refused or admitted a request. The applier has the alarms before it."""
    if isinstance(request, AlarmRequest) and request.action == AlarmAction.ACTIVATE and request.alarm == AlarmType.NONE:
        is_raised = isinstance(got, AlarmResponse) and got.alarms == (AlarmMember(request.member_id, AlarmType.NONE),)
        return UNTYPED_ALARM if is_raised else None
    if not isinstance(request, TxnRequest):
        return None
    if is_out_of_space(err):
        is_full = applier.space.size >= applier.quota_bytes
        return FREE_TRANSACTION_REFUSED if is_full and not cost(request) else None
    careless = replace(applier, bugs=Bugs(nested_puts_cost_nothing=True))
    return NESTED_PUT_SERVED if isinstance(expected, ErrNoSpace) and _has_space(careless, request) else None


def is_out_of_space(err: Error | None) -> bool:
    """Whether a recorded error is that of the quota or of the alarm NOSPACE."""
    return err is not None and (err.code, err.msg) == (ErrNoSpace.code, ErrNoSpace.text)


def _has_space(applier: Applier, request: TxnRequest) -> bool:
    return applier.fits(request) and not isinstance(applier.find_refusal(request), ErrNoSpace)
