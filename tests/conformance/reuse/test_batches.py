"""What checks inherit from the process that starts them. tests/conformance/scenarios/test_reused_checks.py runs batches."""

from kubeproof.conformance.reuse import watching
from kubeproof.conformance.reuse.batches import forget_user_files


def test_checks_depend_on_code_from_anywhere_but_not_on_the_users_files(monkeypatch):
    kept = [
        "opens impl/types.json::",
        "imports /elsewhere/plugin.py::",
        "executes /elsewhere/plugin.py::start",
        "opens /elsewhere/table.json::",
    ]
    watcher = watching.Watcher()
    watcher.noted = dict.fromkeys([*kept, "opens /home/user/report.html::"])
    monkeypatch.setattr(watching, "watcher", watcher)
    forget_user_files()
    assert [*watcher.noted] == kept
