"""Do the default tests find bugs that other implementations have had? `python -m benchmarks.foreign_bugs [BUG...]`.

Each bug is planted in the reference, which `kubeproof serve` then offers on loopback. A bug of api_server.toml gets the default
of `record kubernetes-answers` and `check`, on a server without controllers. One of controllers.toml gets the default of
`conform cluster`. Each test first runs without a bug, which must hold, and which shows the bugs that it reaches. Only those run.

A model that had not read the checks drew the bugs and planted them. The head of each file has the rule of the draw.
kubeproof was corrected with these bugs after their first run, so the command can give a better score than the blind one.
"""
