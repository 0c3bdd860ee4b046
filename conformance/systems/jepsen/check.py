"""Checks the linearizability of a Jepsen history, or of all histories in a store folder, for `kubeproof check`.

It chooses the sequential model (register, lock, transactions and so on) unless the user has named one, pairs the entries into
operations (entries.py), and runs the checker of conformance/histories.
"""

from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import cast

from kubeproof.conformance.histories.initial import start_at
from kubeproof.conformance.histories.judged import HistoryFile, check_history_file
from kubeproof.conformance.histories.known import MODELS
from kubeproof.conformance.histories.model import Model
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, HistoryOptions
from kubeproof.conformance.run.reading.ndjson import read_blocks
from kubeproof.conformance.run.reading.skipped_lines import get_skipped_lines
from kubeproof.conformance.run.reading.unread import get_unread_keys
from kubeproof.conformance.run.results.decision import decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.jepsen.entries import (
    Entry,
    choose_model,
    decode_text,
    find_completion,
    list_failed,
    name_transactions,
    pair_operations,
    read_edn_entries,
)
from kubeproof.conformance.systems.jepsen.json_entries import read_json_entries
from kubeproof.conformance.systems.jepsen.store import find_histories, find_unfinished_tests
from kubeproof.conformance.systems.jepsen.values import parse_initial_value
from kubeproof.conformance.systems.jepsen.versions import extract_versions, is_versioned

ISOLATION = "transactions were checked for strict serializability; for weaker isolation levels, such as read committed, use Elle"


def check_entries(path: str, entries: Iterable[Entry], options: HistoryOptions, limits: Limits) -> CheckedTrace:
    """Check a history against the user's model, or else against the one that its operations suggest."""
    model = cast("Model | None", options.model)
    all_entries = list(entries)
    if model is None or model is MODELS["transactions"]:
        all_entries = name_transactions(all_entries)
    if model is None and is_versioned(all_entries):
        model = MODELS["versioned-register"]
    has_versions = model is MODELS["versioned-register"]
    is_custom = model is not None and model not in MODELS.values()
    unpacked = extract_versions(path, all_entries) if has_versions else all_entries
    history = pair_operations(path, unpacked, is_custom=is_custom, has_versions=has_versions)
    if not history:
        raise InvalidInput(path, None, "expected an operation of a client that did not fail (:fail), found none")
    if model is None:
        model = choose_model(path, history, all_entries)
    elif not is_custom:
        for operation in history:
            if not model.takes(operation.request, operation.answer):
                raise InvalidInput(
                    path, operation.line, f"expected an operation of the model, got {all_entries[int(operation.call)]}"
                )
    failed = partial(list_failed, path, unpacked, history, has_versions=has_versions)
    file = HistoryFile(path, partial(find_completion, all_entries), failed)
    started = model if options.initial_value is None else start_at(model, history, parse_initial_value(options.initial_value))
    if started is None:
        raise InvalidInput(path, None, "expected registers with --initial-value, got a model that cannot start with that value")
    # An unread line may be a write, which is a likelier origin of a value than the start.
    seeks_start = options.initial_value is None and not get_skipped_lines().unread
    result = check_history_file(file, started, history, limits, seeks_start=seeks_start)
    result.account.gaps += get_unread_keys().list_gaps("value")
    if model is not MODELS["transactions"] or result.account.outside:
        return result
    return result._replace(remarks=[ISOLATION], details=result.details | CheckDetails(isolation="strict-serializable"))


def check_store_folder(folder: Path, options: HistoryOptions, limits: Limits) -> CheckedTrace:
    """Check each history of a folder. The result is that of the first violated one, or else of the first undecided one."""
    histories = find_histories(folder)
    subjects = {path: _demand_test(folder, path.parent) for path in histories}
    unfinished = [_demand_test(folder, test) for test in find_unfinished_tests(folder)]
    results: dict[Path, CheckedTrace] = {}
    for path in histories:
        read = read_json_entries if ".json" in path.suffixes else read_edn_entries
        entries = read(str(path), decode_text(str(path), read_blocks(str(path), limits)))
        results[path] = check_entries(str(path), entries, options, limits)
        if results[path].violations:
            break
    passed = {path for path, result in results.items() if decide(result.account).verdict is Verdict.HOLDS}
    path, worst = min(results.items(), key=lambda item: (not item[1].violations, item[0] in passed))
    if path in passed:
        checked = str(path.relative_to(folder)) if len(results) == 1 else f"{len(results)} histories"
        remarks = [f"checked {checked}", *(remark for result in results.values() for remark in result.remarks)]
        if len(histories) + len(unfinished) > 1:
            worst.account.demands += [*subjects.values(), *unfinished]
            worst.account.used |= {subjects[each] for each in passed}
    else:
        remarks = [f"in {path.relative_to(folder)}", *worst.remarks]
    events = sum(result.events for result in results.values())
    return worst._replace(events=events, remarks=remarks, files=[*map(str, histories)])


def _demand_test(folder: Path, test: Path) -> Demand:
    name = str(test.relative_to(folder))
    fix = "delete its folder, or name the folders of the other tests"
    return Demand(DemandKind.PART, name, f"the test {name} has left no history", fix)
