// A driver for the standard elector of knative.dev/pkg, with one bucket. It is built as the package `controller` builds it.
package main

import (
	"fmt"
	"log"
	"os"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"knative.dev/pkg/leaderelection"
	"knative.dev/pkg/reconciler"
	"knative.dev/pkg/signals"
	"knative.dev/pkg/system"
)

func main() {
	os.Setenv(system.NamespaceEnvKey, os.Getenv("ELECTOR_NAMESPACE"))
	client := kubernetes.NewForConfigOrDie(must(clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))))
	ctx := leaderelection.WithStandardLeaderElectorBuilder(signals.NewContext(), client, leaderelection.ComponentConfig{
		Buckets:       1,
		Identity:      os.Getenv("ELECTOR_ID"),
		LeaseName:     func(uint32) string { return os.Getenv("ELECTOR_NAME") },
		LeaseDuration: must(time.ParseDuration(os.Getenv("ELECTOR_LEASE") + "s")),
		RenewDeadline: must(time.ParseDuration(os.Getenv("ELECTOR_RENEW") + "s")),
		RetryPeriod:   must(time.ParseDuration(os.Getenv("ELECTOR_RETRY") + "s")),
	})
	work := &reconciler.LeaderAwareFuncs{
		PromoteFunc: func(reconciler.Bucket, func(reconciler.Bucket, types.NamespacedName)) error {
			fmt.Println("LEADING")
			return nil
		},
		DemoteFunc: func(reconciler.Bucket) { fmt.Println("STOPPED") },
	}
	must(leaderelection.BuildElector(ctx, work, "driver", func(reconciler.Bucket, types.NamespacedName) {})).Run(ctx)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
