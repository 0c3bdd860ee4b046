"""Do the default tests find bugs that other implementations have had? `python -m benchmarks.foreign_bugs [NAME...]`.

Each bug is planted in the reference, which `kubeproof serve` then offers on loopback. The bugs of api_server.toml are tested by
`record kubernetes-answers` and `check`, on a server without controllers, and those of controllers.toml by `conform cluster`.
Each test first runs without a bug. That run must hold, and shows which bugs the test reaches. Only those are then switched on.

A language model that had not read the checks drew the bugs and planted them. Each file begins with the rule of its draw.
kubeproof was corrected with these bugs after their first run, so the command can give a better score than the blind one.
"""
