# HAProxy on each master, behind an address of keepalived that does not follow HAProxy.
zones: {a: {control-plane: 3, workers: 3}}
endpoint: {kind: balancer, machines: [cp-1, cp-2, cp-3], vrrp: {machine: 4s}}
