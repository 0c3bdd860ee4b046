// The cloud-controller-manager of k8s.io/cloud-provider, with a provider that forwards its calls to a port on loopback.
package main

import (
	"os"

	"k8s.io/apimachinery/pkg/util/wait"
	cloudprovider "k8s.io/cloud-provider"
	"k8s.io/cloud-provider/app"
	"k8s.io/cloud-provider/app/config"
	"k8s.io/cloud-provider/names"
	"k8s.io/cloud-provider/options"
	"k8s.io/component-base/cli"
	cliflag "k8s.io/component-base/cli/flag"
)

func main() {
	settings, err := options.NewCloudControllerManagerOptions()
	if err != nil {
		panic(err)
	}
	// By default, both servers listen on all interfaces.
	settings.SecureServing.BindPort = 0
	settings.WebhookServing.BindPort = 0
	var cloud provider
	var flags cliflag.NamedFlagSets
	flags.FlagSet("provider").IntVar(&cloud.port, "provider-port", 0, "The port of the cloud on 127.0.0.1.")
	flags.FlagSet("provider").BoolVar(&cloud.isLegacy, "provider-legacy", false, "Offer Instances and Zones, not InstancesV2.")
	create := func(*config.CompletedConfig) cloudprovider.Interface { return cloud }
	os.Exit(cli.Run(app.NewCloudControllerManagerCommand(
		settings, create, app.DefaultInitFuncConstructors, names.CCMControllerAliases(), flags, wait.NeverStop)))
}
