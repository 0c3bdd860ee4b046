"""What checks inherit from the process that starts them. tests/conformance/scenarios/test_reused_checks.py runs batches."""

from kubeproof.conformance.reuse import watching
from kubeproof.conformance.reuse.batches import forget_user_files


def keep(dependencies, monkeypatch):
    watcher = watching.Watcher()
    watcher.noted = dict.fromkeys(dependencies)
    monkeypatch.setattr(watching, "watcher", watcher)
    forget_user_files()
    return [*watcher.noted]


def test_checks_do_not_depend_on_the_users_files(monkeypatch):
    kept = ["opens impl/types.json::", "imports /usr/bin/kubeproof::"]
    assert keep([*kept, "opens /home/user/report.html::"], monkeypatch) == kept


def test_checks_depend_on_all_that_code_from_elsewhere_may_have_read(monkeypatch):
    kept = ["imports /elsewhere/plugin.py::", "executes /elsewhere/plugin.py::start", "opens /data/table.json::"]
    assert keep(kept, monkeypatch) == kept
