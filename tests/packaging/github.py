"""Runs a composite action as a runner of GitHub does. Only the steps with `uses`, which are GitHub's own, are replaced."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import yaml

EXPRESSION = re.compile(r"\$\{\{(.*?)\}\}", re.DOTALL)
TOKEN = re.compile(r"'[^']*'|always\(\)|[a-z][\w.-]*|&&|\|\||[!=]=|\S")
OPERATORS = {"&&": "and", "||": "or", "!": "not", "always()": "True", "==": "==", "!=": "!=", "(": "(", ")": ")"}
PYTHON = """\
#!/bin/sh -e
[ "${{LD_LIBRARY_PATH%%:*}}" = {libraries} ]
{python} "$@"
if [ "$1 $2" = "-m venv" ]; then
  echo {dependencies} > "$(echo "$RUNNER_TEMP"/kubeproof/lib/*/site-packages)/dependencies.pth"
fi
"""


def install_python(folder, dependencies):
    """Return a Python that needs LD_LIBRARY_PATH, as that of actions/setup-python does in a container.

    Its virtual environments start with kubeproof's dependencies. pip adds kubeproof and its extras.
    """
    paths = {"python": Job.python, "dependencies": dependencies, "libraries": folder / "lib"}
    script = folder / "bin/python"
    script.parent.mkdir()
    script.write_text(PYTHON.format_map({name: shlex.quote(str(path)) for name, path in paths.items()}))
    script.chmod(0o755)
    return str(script)


@dataclass
class Job:
    """One use of an action. Jobs with the same `machine` share GitHub's cache, and nothing else."""

    action: Path
    machine: Path
    workspace: Path
    variables: dict[str, str]
    python: str = os.path.realpath(sys.executable)
    execute: Callable = subprocess.run
    context: dict = field(default_factory=dict)
    log: str = ""
    exit_code: int = 0
    """That of the first step that has failed."""
    summary: str = ""
    artifact: list[str] | None = None
    sarif: str | None = None

    def run(self, event_name, event, inputs, only=None):
        """Run all steps, or only those with some ids."""
        definition = yaml.safe_load((self.action / "action.yml").read_text())
        assert inputs.keys() <= definition["inputs"].keys()
        shutil.rmtree(self.disk, ignore_errors=True)
        self.disk.mkdir()
        self.context = {
            "github": {"event_name": event_name, "event": event, "token": "none", "run_id": self.workspace.parent.name},
            "runner": {"temp": str(self.disk)},
            "steps": {},
        }
        defaults = {name: declared["default"] for name, declared in definition["inputs"].items()}
        self.context["inputs"] = self._expand_all(defaults | inputs)
        for step in definition["runs"]["steps"]:
            if only is None or step.get("id") in only:
                self.context["steps"][step.get("id")] = self._run_step(step)

    @property
    def disk(self):
        return self.machine / "the runner"

    def look_up(self, path):
        value = self.context
        for key in path.split("."):
            value = (value or {}).get(key, "")
        return value

    def _evaluate(self, expression):
        words = []
        for token in TOKEN.findall(expression):
            if token in OPERATORS:
                words.append(OPERATORS[token])
            elif token.startswith("'"):
                words.append(token)
            else:
                assert token.partition(".")[0] in self.context, f"{token} is not supported"
                words.append(repr(self.look_up(token)))
        return eval(" ".join(words))

    def _expand(self, value):
        return EXPRESSION.sub(lambda found: _format(self._evaluate(found[1])), _format(value))

    def _expand_all(self, values):
        return {name: self._expand(value) for name, value in values.items()}

    def _run_step(self, step):
        condition = step.get("if", "'true'")
        if (self.exit_code and "always()" not in condition) or not self._evaluate(condition):
            return {"outcome": "skipped"}
        self.log += f"Run {step.get('uses') or step['name']}\n"
        if "uses" in step:
            return {"outcome": "success", "outputs": self._use(step["uses"], self._expand_all(step["with"]))}
        return self._run_script(step)

    def _run_script(self, step):
        assert step["shell"] == "bash"
        output = self.disk / "output"
        summary = self.disk / "summary"
        output.write_text("")
        summary.write_text("")
        variables = {
            "GITHUB_ACTIONS": "true",
            "GITHUB_ACTION_PATH": str(self.action),
            "GITHUB_OUTPUT": str(output),
            "GITHUB_SERVER_URL": "https://example.invalid",
            "GITHUB_STEP_SUMMARY": str(summary),
            "GITHUB_WORKSPACE": str(self.workspace),
            "RUNNER_TEMP": str(self.disk),
            "XDG_CACHE_HOME": str(self.disk / "cache"),
            "ORAS_URL": (self.machine / "oras.tar.gz").as_uri(),  # No test downloads from GitHub.
        }
        done = self.execute(
            ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step["run"]],
            cwd=self.workspace / self._expand(step.get("working-directory", ".")),
            env=self.variables | self._expand_all(step.get("env", {})) | variables,
            capture_output=True,
            text=True,
            check=False,
        )
        self.log += done.stdout + done.stderr
        self.summary += summary.read_text()
        self.exit_code = self.exit_code or done.returncode
        outputs = dict(line.split("=", 1) for line in output.read_text().splitlines())
        return {"outcome": "failure" if done.returncode else "success", "outputs": outputs}

    def _use(self, action, inputs):
        """Do what one of GitHub's actions does, and return its outputs."""
        match action.partition("@")[0]:
            case "actions/setup-python":
                return {"python-path": self.python}
            case "actions/cache/restore":
                is_hit = _copy_if_present(self.machine / inputs["key"], inputs["path"])
                return {"cache-hit": _format(is_hit), "cache-primary-key": inputs["key"]}
            case "actions/cache/save":
                if not (self.machine / inputs["key"]).exists():
                    _copy_if_present(inputs["path"], self.machine / inputs["key"])
            case "actions/upload-artifact":
                self.artifact = sorted(path.name for path in Path(inputs["path"]).rglob("*") if path.is_file())
            case "github/codeql-action/upload-sarif":
                self.sarif = Path(inputs["sarif_file"]).read_text()
            case _:
                raise AssertionError(f"{action} is not supported")
        return {}


def _format(value):
    return str(value).lower() if isinstance(value, bool) else str(value)


def _copy_if_present(source, target):
    if not os.path.exists(source):
        return False
    shutil.copytree(source, target, symlinks=True, copy_function=os.link)
    return True
