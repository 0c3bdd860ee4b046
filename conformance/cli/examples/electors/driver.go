// A driver for the elector of client-go. With the argument `release`, it sets ReleaseOnCancel.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	config := must(clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG")))
	leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta:  meta.ObjectMeta{Name: os.Getenv("ELECTOR_NAME"), Namespace: os.Getenv("ELECTOR_NAMESPACE")},
			Client:     coordination.NewForConfigOrDie(config),
			LockConfig: resourcelock.ResourceLockConfig{Identity: os.Getenv("ELECTOR_ID")},
		},
		LeaseDuration:   must(time.ParseDuration(os.Getenv("ELECTOR_LEASE") + "s")),
		RenewDeadline:   must(time.ParseDuration(os.Getenv("ELECTOR_RENEW") + "s")),
		RetryPeriod:     must(time.ParseDuration(os.Getenv("ELECTOR_RETRY") + "s")),
		ReleaseOnCancel: slices.Contains(os.Args[1:], "release"),
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(work context.Context) {
				fmt.Println("LEADING")
				<-work.Done()
				fmt.Println("STOPPED")
			},
			OnStoppedLeading: func() {}, // RunOrDie then returns, and the process exits.
		},
	})
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
