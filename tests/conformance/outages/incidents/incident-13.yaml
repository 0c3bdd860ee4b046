# Two masters with a member each; all kubeconfigs name the first.
zones: {a: {control-plane: 2, workers: 2}}
endpoint: single
