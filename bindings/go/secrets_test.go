package clustergossip_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func newKey(t *testing.T) string {
	key, err := cg.NewKey()
	must(t, err)
	return key
}

// printed returns a value as each verb and each handler of slog prints it.
func printed(value any) string {
	var out strings.Builder
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d"} {
		fmt.Fprintf(&out, verb+"\n"+verb+"\n", value, struct{ Inner any }{value})
	}
	slog.New(slog.NewTextHandler(&out, nil)).Info("", "value", value)
	slog.New(slog.NewJSONHandler(&out, nil)).Info("", "value", value)
	return out.String()
}

func TestNoErrorOrPrintShowsAKey(t *testing.T) {
	key, node := newKey(t), open(t, nil)
	both := key + "," + key
	values := []any{
		[]string{both}, []any{key, nil}, []any{[]string{key}}, []any{struct{ K string }{key}},
		map[string]string{key: "a"}, map[string]any{"a": both}, map[string]any{"a": []any{key}},
		[]byte(key), [][]byte{[]byte(key)}, key + "\x00", key + "x", &struct{ K string }{key},
	}
	for _, name := range []string{"keys", "Keys", "key"} {
		for i, value := range values {
			config := cg.Config{name: value}
			_, err := cg.Open(config)
			if err == nil {
				t.Fatalf("%s: value %d is accepted", name, i)
			}
			text := printed(config) + printed(&config) + printed(err) +
				printed(node.Reconfigure(config))
			if strings.Contains(text, key[:16]) {
				t.Errorf("%s: value %d is shown:\n%s", name, i, text)
			}
		}
	}
}

func TestSettingsPrintAllButSecretsAndMarshalWhole(t *testing.T) {
	key := newKey(t)
	options := cg.Options{Cluster: "shop", Keys: []string{key}, Secret: key}
	for _, each := range []any{options, &options, cg.Config{"cluster": "shop", "keys": key}} {
		text, name := printed(each), strings.TrimPrefix(fmt.Sprintf("%T{", each), "*")
		if strings.Contains(text, key[:16]) || !strings.Contains(text, "shop") ||
			!strings.Contains(text, name) {
			t.Errorf("%T:\n%s", each, text)
		}
		if stored, err := json.Marshal(each); err != nil || !strings.Contains(string(stored), key) {
			t.Errorf("%T is stored without its key: %v", each, err)
		}
	}
	for _, row := range cg.Settings() {
		if row.Secret && row.Name != "keys" && row.Name != "secret" {
			t.Errorf("Options.Redacted does not know the secret %s", row.Name)
		}
	}
}

func TestOuterStructPrintsRedactedSettings(t *testing.T) {
	key := newKey(t)
	options := cg.Options{Cluster: "shop", Keys: []string{key}}
	config := cg.Config{"cluster": "shop", "keys": key}
	named := struct {
		Gossip cg.Options
		Port   int
	}{options, 8080}
	for _, verb := range []string{"%v", "%+v", "%#v"} {
		for _, outer := range []any{named, &named, struct{ cg.Options }{options},
			&struct{ cg.Config }{config}} {
			text := fmt.Sprintf(verb, outer)
			if !strings.Contains(text, "shop") || strings.Contains(text, key[:16]) {
				t.Errorf("%s of %T: %s", verb, outer, text)
			}
		}
		if text := fmt.Sprintf(verb, named); !strings.Contains(text, "8080") {
			t.Errorf("%s omits the struct's own field: %s", verb, text)
		}
	}
}
