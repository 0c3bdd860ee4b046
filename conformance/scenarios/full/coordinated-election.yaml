# Coordinated leader election as released, under all pairs of faults. It can lose its leader permanently.
system: coordinated-election
expected: holds
