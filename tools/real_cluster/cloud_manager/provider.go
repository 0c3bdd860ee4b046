package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	v1 "k8s.io/api/core/v1"
	cloudprovider "k8s.io/cloud-provider"
)

type provider struct {
	port     int
	isLegacy bool
}

// The fields of a call in impl/cloud/calls.py.
type fields map[string]any

type instance struct {
	cloudprovider.InstanceMetadata
	Shutdown bool
}

func call[Result any](p provider, method string, arguments fields) (result Result, err error) {
	body, err := json.Marshal(arguments)
	if err != nil {
		return result, err
	}
	response, err := http.Post(fmt.Sprintf("http://127.0.0.1:%d/%s", p.port, method), "application/json", bytes.NewReader(body))
	if err != nil {
		return result, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return result, fmt.Errorf("%s: %s", method, response.Status)
	}
	err = json.NewDecoder(response.Body).Decode(&result)
	return result, err
}

func (p provider) change(method string, arguments fields) error {
	_, err := call[any](p, method, arguments)
	return err
}

func (p provider) find(method, node string) (instance, error) {
	found, err := call[*instance](p, method, fields{"node": node})
	if err != nil {
		return instance{}, err
	}
	if found == nil {
		return instance{}, cloudprovider.InstanceNotFound
	}
	return *found, nil
}

func (p provider) exists(node string) (bool, error) {
	found, err := call[*instance](p, "InstanceExists", fields{"node": node})
	return found != nil, err
}

func (p provider) Initialize(cloudprovider.ControllerClientBuilder, <-chan struct{}) {}
func (p provider) LoadBalancer() (cloudprovider.LoadBalancer, bool)                  { return p, true }
func (p provider) InstancesV2() (cloudprovider.InstancesV2, bool)                    { return p, !p.isLegacy }
func (p provider) Instances() (cloudprovider.Instances, bool)                        { return legacy{cloud: p}, p.isLegacy }
func (p provider) Zones() (cloudprovider.Zones, bool)                                { return legacy{cloud: p}, p.isLegacy }
func (p provider) Clusters() (cloudprovider.Clusters, bool)                          { return nil, false }
func (p provider) Routes() (cloudprovider.Routes, bool)                              { return p, true }
func (p provider) ProviderName() string                                              { return "demo" }
func (p provider) HasClusterID() bool                                                { return true }

func (p provider) InstanceExists(_ context.Context, node *v1.Node) (bool, error) {
	return p.exists(node.Name)
}

func (p provider) InstanceShutdown(_ context.Context, node *v1.Node) (bool, error) {
	found, err := p.find("InstanceShutdown", node.Name)
	return found.Shutdown, err
}

func (p provider) InstanceMetadata(_ context.Context, node *v1.Node) (*cloudprovider.InstanceMetadata, error) {
	found, err := p.find("InstanceMetadata", node.Name)
	return &found.InstanceMetadata, err
}

func (p provider) GetLoadBalancerName(_ context.Context, _ string, service *v1.Service) string {
	return formatKey(service)
}

func (p provider) GetLoadBalancer(_ context.Context, _ string, service *v1.Service) (*v1.LoadBalancerStatus, bool, error) {
	status, err := call[*v1.LoadBalancerStatus](p, "GetLoadBalancer", fields{"service": formatKey(service)})
	return status, status != nil, err
}

func (p provider) EnsureLoadBalancer(_ context.Context, _ string, service *v1.Service, nodes []*v1.Node) (*v1.LoadBalancerStatus, error) {
	var ports []int32
	for _, port := range service.Spec.Ports {
		ports = append(ports, port.Port)
	}
	return call[*v1.LoadBalancerStatus](p, "EnsureLoadBalancer", fields{"service": formatKey(service), "nodes": listNames(nodes), "ports": ports})
}

func (p provider) UpdateLoadBalancer(_ context.Context, _ string, service *v1.Service, nodes []*v1.Node) error {
	return p.change("UpdateLoadBalancer", fields{"service": formatKey(service), "nodes": listNames(nodes)})
}

func (p provider) EnsureLoadBalancerDeleted(_ context.Context, _ string, service *v1.Service) error {
	return p.change("EnsureLoadBalancerDeleted", fields{"service": formatKey(service)})
}

func (p provider) ListRoutes(context.Context, string) ([]*cloudprovider.Route, error) {
	return call[[]*cloudprovider.Route](p, "ListRoutes", fields{})
}

func (p provider) CreateRoute(_ context.Context, _, _ string, route *cloudprovider.Route) error {
	return p.change("CreateRoute", fields{"node": route.TargetNode, "cidr": route.DestinationCIDR})
}

func (p provider) DeleteRoute(_ context.Context, _ string, route *cloudprovider.Route) error {
	return p.change("DeleteRoute", fields{"node": route.TargetNode, "cidr": route.DestinationCIDR})
}

func formatKey(service *v1.Service) string {
	return service.Namespace + "/" + service.Name
}

func listNames(nodes []*v1.Node) []string {
	names := []string{}
	for _, node := range nodes {
		names = append(names, node.Name)
	}
	slices.Sort(names)
	return names
}
