# keepalived moves the address only when its machine is off.
zones: {a: {control-plane: 3, workers: 3}}
endpoint: {kind: vip, vrrp: {machine: 4s}}
