"""Runs the commands of a guide in a folder, as its reader would."""

import json
import os
import shlex
import shutil
import signal
import subprocess
from contextlib import contextmanager

import pytest

from kubeproof.conformance.run.process.orphans import signal_group
from tests import commands
from tests.test_documentation import CALL, environment


def needs(*programs):
    return pytest.mark.skipif(not all(map(shutil.which, programs)), reason=f"needs {', '.join(programs)}")


def fill_in(text, values):
    """Replace the placeholders of an example. Each must occur, so that a command never reaches the host of an example."""
    for placeholder, value in values.items():
        assert placeholder in text, f"expected {placeholder!r} in {text!r}"
        text = text.replace(placeholder, str(value))
    return text


def add_options(command, options):
    """Return a call of kubeproof with further options, which select a part of a long campaign."""
    words = shlex.split(command, comments=True)
    end = words.index("--") if "--" in words else len(words)
    return shlex.join([*words[:end], *shlex.split(options), *words[end:]])


class Terminal:
    def __init__(self, folder, temporary):
        self.folder = folder
        self.variables = environment(temporary) | {"KUBECONFIG": os.devnull, "KUBECACHEDIR": str(temporary)}

    def write(self, name, content):
        """Write a text, or else a value as JSON."""
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(content if isinstance(content, str) else json.dumps(content))

    def read(self, name):
        return (self.folder / name).read_text()

    def copy(self, source, name):
        if source.is_dir():
            shutil.copytree(source, self.folder / name, dirs_exist_ok=True)
        else:
            self.write(name, source.read_text())

    def run(self, script, exit_code=0):
        """Run commands until one fails, and return what they have printed."""
        code, output = self.attempt(script)
        assert code == exit_code, f"{script}\n{output}"
        return output

    def attempt(self, script):
        """Run commands until one fails, and return their exit code and what they have printed."""
        script = script.strip()
        if CALL.fullmatch(script) and "\n" not in script:
            done = commands.run(shlex.split(script, comments=True)[1:], self.folder, self.variables)
        else:
            shell = ["bash", "-eo", "pipefail", "-c", script]
            done = subprocess.run(shell, cwd=self.folder, env=self.variables, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout + done.stderr

    def collect_results(self, command, exit_code=0):
        output = self.run(add_options(command, "--json"), exit_code)
        return [json.loads(line) for line in output.splitlines() if line.startswith("{")]

    @contextmanager
    def start(self, command):
        """Run a command during the block, and then press Ctrl-C. Yield its output."""
        shell = ["bash", "-c", command]
        with subprocess.Popen(
            shell, cwd=self.folder, env=self.variables, stdout=subprocess.PIPE, text=True, process_group=0
        ) as process:
            try:
                yield process.stdout
            finally:
                signal_group(process.pid, signal.SIGINT)
                process.stdout.read()
