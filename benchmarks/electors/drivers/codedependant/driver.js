// A driver for @codedependant/kubernetes-leader-election. It has no renew deadline.
const {Elector, EVENTS} = require('@codedependant/kubernetes-leader-election')

// Without this variable, the elector assumes that it runs outside a cluster, and leads without a Lease. It connects by KUBECONFIG.
process.env.KUBERNETES_SERVICE_HOST = '127.0.0.1'

const elector = new Elector({
  identity: process.env.ELECTOR_ID,
  lease_name: process.env.ELECTOR_NAME,
  namespace: process.env.ELECTOR_NAMESPACE,
  lease_duration_sec: Number(process.env.ELECTOR_LEASE),
  renew_interval_ms: Number(process.env.ELECTOR_RETRY) * 1000,
  auto_close: false,
})
elector.on(EVENTS.LEADERSHIP_ACQUIRED, () => console.log('LEADING'))
elector.on(EVENTS.LEADERSHIP_LOST, () => console.log('STOPPED'))
process.on('SIGTERM', () => {
  console.log('STOPPED') // `stop` releases the Lease, and emits no event.
  elector.stop().then(() => process.exit())
})
elector.start()
