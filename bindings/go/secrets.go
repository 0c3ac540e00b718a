//go:build cgo

package clustergossip

import (
	"fmt"
	"log/slog"
	"maps"
)

// Redacted returns a copy with "(secret)" in place of each secret. A name that is no setting gets
// "(hidden)", because it may be a misspelt secret one.
//
// The packages fmt and log/slog print this copy. json.Marshal writes the secrets, so that a stored
// Config opens a node again: marshal the copy for a dump.
func (c Config) Redacted() Config {
	shown := maps.Clone(c)
	for name, value := range c {
		switch row, known := settingRows()[name]; {
		case value == nil:
		case !known:
			shown[name] = "(hidden)"
		case row.Secret:
			shown[name] = "(secret)"
		}
	}
	return shown
}

// Format prints the settings without secrets, for each verb of the package fmt.
func (c Config) Format(f fmt.State, verb rune) {
	type Config map[string]any // Has the same name for %#v, but no methods.
	fmt.Fprintf(f, fmt.FormatString(f, verb), Config(c.Redacted()))
}

// LogValue returns the settings without secrets, for the package log/slog.
func (c Config) LogValue() slog.Value {
	return slog.AnyValue(map[string]any(c.Redacted()))
}

// Redacted returns a copy with "(secret)" in place of the keys and the secret. It serves like
// [Config.Redacted].
func (o Options) Redacted() Options {
	if len(o.Keys) > 0 {
		o.Keys = []string{"(secret)"}
	}
	if o.Secret != "" {
		o.Secret = "(secret)"
	}
	return o
}

// bareOptions has the fields of Options, but not its methods.
type bareOptions Options

// Format prints the settings without secrets, for each verb of the package fmt.
func (o Options) Format(f fmt.State, verb rune) {
	type Options bareOptions // Has the same name for %#v.
	fmt.Fprintf(f, fmt.FormatString(f, verb), Options(o.Redacted()))
}

// LogValue returns the settings without secrets, for the package log/slog.
func (o Options) LogValue() slog.Value {
	return slog.AnyValue(bareOptions(o.Redacted()))
}
