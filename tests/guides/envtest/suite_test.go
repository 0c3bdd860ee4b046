package suite

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// Start returns once the API server serves the resource of the definition.
func TestADefinitionIsInstalled(t *testing.T) {
	environment := envtest.Environment{CRDDirectoryPaths: []string{"crd.yaml"}, UseExistingCluster: new(bool)}
	if _, err := environment.Start(); err != nil {
		t.Fatal(err)
	}
	if len(environment.CRDs) != 1 {
		t.Errorf("expected one definition, got %d", len(environment.CRDs))
	}
	if err := environment.Stop(); err != nil {
		t.Fatal(err)
	}
}
