"""One folder for each command with a verdict, which the terminal, Python and kubeproof.toml share.

- options.py has one Struct with the defaults, and rejects options that exclude each other.
- job.py turns the options into jobs, which call an engine. Engines are imported only there, when they are needed.
- presenter.py says how a result reads: in the terminal, in JUnit and SARIF, and on the page.
- cli.py declares the flags, and fills the options. It alone may import cli/.

The modules of this folder are shared. table.py finds the presenter of a result, and configuration.py reads kubeproof.toml.
"""
