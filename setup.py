"""The checkout is the package `kubeproof` (everything else about the distribution is in pyproject.toml)."""

import re
from pathlib import Path

from setuptools import find_packages, setup

folders = find_packages(include=["models*", "impl*", "conformance*"])
traces = [".".join(("kubeproof", *path.parts)) for path in Path("traces").glob("**") if path.is_dir()]
setup(
    script_name="setup.py",  # which is left out of the package, though it lies in its folder
    packages=["kubeproof", *(f"kubeproof.{name}" for name in folders), *traces, "kubeproof.docs", "kubeproof.findings"],
    package_dir={"kubeproof": "."},
    package_data={
        "": ["help.toml"],
        "kubeproof": ["py.typed", "CHANGELOG.md", "RELEASING.md"],
        **{name: ["*.*"] for name in traces},
        "kubeproof.docs": ["**/*.md"],  # `kubeproof help` prints and searches the pages.
        "kubeproof.findings": ["*.md"],
        "kubeproof.models": ["hints/*.json", "guards.toml", "coverage.toml"],
        "kubeproof.models.designs": ["*.yaml"],
        "kubeproof.impl": ["feature_gates.tsv"],
        "kubeproof.impl.apiserver.schema": ["types.json", "descriptions.json.bz2"],
        "kubeproof.impl.controllers.template_text": ["types.json"],
        "kubeproof.conformance.cli": ["examples/*.*", "examples/*/*.*", "glossary.ndjson", "promises.ndjson"],
        **{f"kubeproof.{name}": ["*.html"] for name in folders if name.startswith("conformance.commands.")},
        "kubeproof.conformance.commands.verify": ["claims.tsv", "guards.tsv", "seeds.json"],
        "kubeproof.conformance.conform": ["plans/*/*.yaml", "plans/chosen.tsv"],
        "kubeproof.conformance.conform.cluster": ["survey.yaml", "kubelet_plans/*.yaml"],
        "kubeproof.conformance.conform.generated": ["families/*.yaml"],
        "kubeproof.conformance.outages.inputs": ["procedures.yaml"],
        "kubeproof.conformance.systems.kubernetes.inputs.custom_kinds": ["kinds.toml"],
        "kubeproof.conformance.systems.kubernetes.inputs.decoding": ["field_history.tsv"],
        "kubeproof.conformance.interactive.page": ["*.html", "*.css", "*.js"],
        "kubeproof.conformance.nodes": ["*.schema.json"],
        "kubeproof.conformance.nodes.etcd_raft_go": ["**/*.go", "go.mod", "go.sum"],
        "kubeproof.conformance.nodes.hashicorp_raft": ["*.go", "go.mod", "go.sum"],
        "kubeproof.conformance.nodes.tikv_raft": ["src/*.rs", "*.toml", "Cargo.lock"],
        "kubeproof.conformance.record.kubernetes": ["everyday.ndjson"],
        "kubeproof.conformance.raft_instrumentation": [
            "**/*.go",
            "*/go.*",
            "*/Cargo.*",
            "**/*.rs",
            "rustfmt.toml",
            "python/*.py",
        ],
        "kubeproof.conformance.report": ["*.html", "*.css", "*.js"],
        "kubeproof.conformance.run.results.details": ["*.schema.json"],
        "kubeproof.conformance.scenarios": ["*/*.yaml"],
        "kubeproof.conformance.systems": ["refinements.toml"],
        "kubeproof.conformance.systems.kubernetes.workload_reduction": ["surveyed.ndjson"],
        "kubeproof.conformance.systems.raft.interaction": ["testdata/*.txt"],
        "kubeproof.conformance.systems.raft.trace": ["*.schema.json"],
    },
    # Links to files of the repository lead nowhere on the page of a package index: their text stays, and pictures go.
    long_description=re.sub(r"!\[.*|\[([^]]+)\]\((?!https?:)[^)]+\)", r"\1", Path("README.md").read_text(encoding="utf-8")),
    long_description_content_type="text/markdown",
)
