// A driver for the manager of controller-runtime. With the argument `release`, it sets LeaderElectionReleaseOnCancel.
//
// The manager has no option for the identity: it uses the host name and a random suffix.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/manager/signals"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

func main() {
	operator, err := manager.New(config.GetConfigOrDie(), manager.Options{
		LeaderElection:                true,
		LeaderElectionID:              os.Getenv("ELECTOR_NAME"),
		LeaderElectionNamespace:       os.Getenv("ELECTOR_NAMESPACE"),
		LeaderElectionReleaseOnCancel: slices.Contains(os.Args[1:], "release"),
		LeaseDuration:                 readSeconds("ELECTOR_LEASE"),
		RenewDeadline:                 readSeconds("ELECTOR_RENEW"),
		RetryPeriod:                   readSeconds("ELECTOR_RETRY"),
		Metrics:                       metrics.Options{BindAddress: "0"}, // The other listeners are off by default.
	})
	exitOn(err)
	exitOn(operator.Add(manager.RunnableFunc(func(work context.Context) error {
		fmt.Println("LEADING")
		<-work.Done()
		fmt.Println("STOPPED")
		return nil
	})))
	exitOn(operator.Start(signals.SetupSignalHandler()))
}

func readSeconds(variable string) *time.Duration {
	duration, err := time.ParseDuration(os.Getenv(variable) + "s")
	exitOn(err)
	return &duration
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
