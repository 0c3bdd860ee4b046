"""What of Kubernetes each specification covers. A proof is only about its model, so this accounts for all that the model omits.

- Each field of the API types that a specification is about is modelled, irrelevant, or excluded by one of its hypotheses.
  `rows` has the format, `fields` looks a specification up, and `defaults` has the rows that most of them share. The tables are in
  `api`, `workloads`, `scheduler`, `nodes`, `objects` and `elections`.
- `reads` has each guard that reads the store, although no API server checks it with the write.

`kubeproof spec` and the manual show both. Tests compare the tables with the API's schema and with the guards.
"""
