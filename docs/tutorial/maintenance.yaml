zones: {a: {control-plane: 3, workers: 3}}
failures: [member-replacement, machine]
accept: [lose cp-1 + lose cp-2]
