package main

import (
	"context"
	"strings"

	v1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	cloudprovider "k8s.io/cloud-provider"
)

// legacy offers the same instances through the former interfaces. It omits the methods that no controller calls.
type legacy struct {
	cloudprovider.Instances
	cloudprovider.Zones
	cloud provider
}

func parseID(id string) string {
	return strings.TrimPrefix(id, "demo://")
}

func (l legacy) InstanceID(_ context.Context, node types.NodeName) (string, error) {
	found, err := l.cloud.find("InstanceMetadata", string(node))
	return parseID(found.ProviderID), err
}

func (l legacy) NodeAddresses(_ context.Context, node types.NodeName) ([]v1.NodeAddress, error) {
	found, err := l.cloud.find("InstanceMetadata", string(node))
	return found.NodeAddresses, err
}

func (l legacy) NodeAddressesByProviderID(ctx context.Context, id string) ([]v1.NodeAddress, error) {
	return l.NodeAddresses(ctx, types.NodeName(parseID(id)))
}

func (l legacy) InstanceType(_ context.Context, node types.NodeName) (string, error) {
	found, err := l.cloud.find("InstanceMetadata", string(node))
	return found.InstanceType, err
}

func (l legacy) InstanceTypeByProviderID(ctx context.Context, id string) (string, error) {
	return l.InstanceType(ctx, types.NodeName(parseID(id)))
}

func (l legacy) GetZoneByNodeName(_ context.Context, node types.NodeName) (cloudprovider.Zone, error) {
	found, err := l.cloud.find("InstanceMetadata", string(node))
	return cloudprovider.Zone{FailureDomain: found.Zone, Region: found.Region}, err
}

func (l legacy) GetZoneByProviderID(ctx context.Context, id string) (cloudprovider.Zone, error) {
	return l.GetZoneByNodeName(ctx, types.NodeName(parseID(id)))
}

func (l legacy) InstanceExistsByProviderID(_ context.Context, id string) (bool, error) {
	return l.cloud.exists(parseID(id))
}

func (l legacy) InstanceShutdownByProviderID(_ context.Context, id string) (bool, error) {
	found, err := l.cloud.find("InstanceShutdown", parseID(id))
	return found.Shutdown, err
}
