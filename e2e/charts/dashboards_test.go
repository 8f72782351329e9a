package charts

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/statetimeline"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

func init() {
	cog.NewRuntime().RegisterDataqueryVariant(prometheus.VariantConfig())
	cog.NewRuntime().RegisterPanelcfgVariant(stat.VariantConfig())
	cog.NewRuntime().RegisterPanelcfgVariant(statetimeline.VariantConfig())
	cog.NewRuntime().RegisterPanelcfgVariant(timeseries.VariantConfig())
}

// realError returns nil for the empty list of errors with which the SDK's strict unmarshalling reports success.
func realError(err error) error {
	var list cog.BuildErrors
	if errors.As(err, &list) && len(list) == 0 {
		return nil
	}
	return err
}

// checkDashboard applies Grafana's schema: no unknown or missing fields, and no values out of range.
func checkDashboard(text string) error {
	if err := realError(new(dashboard.Dashboard).UnmarshalJSONStrict([]byte(text))); err != nil {
		return err
	}
	// The SDK mistakes its own empty list for a failure and drops the panels, so Validate needs an ordinary parse.
	var parsed dashboard.Dashboard
	if err := json.Unmarshal([]byte(text), &parsed); err != nil {
		return err
	}
	// The SDK accepts panels of any type, and is strict only about the "custom" part of a fieldConfig.
	var raw struct {
		Panels []struct {
			Type        string
			FieldConfig json.RawMessage
		}
	}
	faults := []error{parsed.Validate(), json.Unmarshal([]byte(text), &raw)}
	for _, panel := range raw.Panels {
		if _, known := cog.ConfigForPanelcfgVariant(panel.Type); !known {
			faults = append(faults, fmt.Errorf("no schema is registered for panels of type %s", panel.Type))
		}
		faults = append(faults, realError(new(dashboard.FieldConfigSource).UnmarshalJSONStrict(panel.FieldConfig)))
	}
	return errors.Join(faults...)
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestDashboardsMatchGrafanaSchema(t *testing.T) {
	files, err := filepath.Glob(chart("etalon/dashboards/*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no dashboards: %v", err)
	}
	for _, file := range files {
		if err := checkDashboard(readFile(t, file)); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestDashboardCheckFindsPlantedFaults(t *testing.T) {
	good := readFile(t, chart("etalon/dashboards/collection.json"))
	for _, fault := range []struct{ from, to, message string }{
		{`"editable"`, `"editible"`, "editible"},
		{`"gridPos"`, `"gridPosition"`, "gridPosition"},
		{`"w": 4`, `"w": 25`, "must be <= 24"},
		{`"type": "stat"`, `"type": "singlestat"`, "singlestat"},
		{`"unit"`, `"units"`, "units"},
		{`"fillOpacity"`, `"opacity"`, "opacity"},
		{`"legendFormat"`, `"legend"`, "legend"},
	} {
		err := checkDashboard(strings.Replace(good, fault.from, fault.to, 1))
		if err == nil || !strings.Contains(err.Error(), fault.message) {
			t.Errorf("%s instead of %s: got %v", fault.to, fault.from, err)
		}
	}
}
