unseen:
  - names: ["*"]
    because: Backups and restores are commands of an operator, and no recording of clients has them. `--spec mvcc` rejects the writes that they lose.
