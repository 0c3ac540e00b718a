//go:build cgo

package clustergossip

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Config has the settings of a node by name. [Settings] lists all settings. The library checks
// names and values, so this package also supports settings of newer libraries. A value is one of
// these:
//
//   - a string, in the library's notation
//   - a bool, for a setting that is on or off
//   - an integer or a float; a size is in bytes, and a duration in milliseconds
//   - a [time.Duration]
//   - a slice or array, such as a []string or []any: a list
//   - a map, such as a map[string]string or map[string]any: a list of "name=value"
//   - anything with a String method, such as a netip.AddrPort
//   - a pointer to one of these
//   - nil: the setting is skipped, so [Node.Reconfigure] leaves it unchanged
//
// So a Config can be decoded from JSON, YAML or TOML. Printing it shows no secret; see
// [Config.Redacted].
//
// [Options] has the same settings as fields with types.
type Config map[string]any

// Configuration is a [Config], [Options] or [Load].
type Configuration interface {
	// settings returns the settings ordered by name, so that of several errors always the same one
	// is reported.
	settings() ([]setting, error)
}

// Ptr returns a pointer to a value, for the fields of [Options] that are pointers:
//
//	clustergossip.Options{Rumors: clustergossip.Ptr(false)}
func Ptr[T any](value T) *T {
	return &value
}

func (o Options) settings() ([]setting, error) {
	config := Config{}
	fields := reflect.ValueOf(o)
	for i := range fields.NumField() {
		if field := fields.Field(i); !field.IsZero() {
			config[fields.Type().Field(i).Tag.Get("gossip")] = field.Interface()
		}
	}
	return config.settings()
}

// Setting describes a setting of the library.
type Setting struct {
	Name string
	// Type is "text", "list", "integer", "duration", "size" or "choice".
	Type string
	// Unit is the smallest unit of a duration or size: "ms" or "bytes"; otherwise "".
	Unit    string
	Default string
	// Bounds are the allowed values: "1..100"; the words of a choice, separated by spaces;
	// otherwise a description.
	Bounds string
	// Text describes the purpose of the setting.
	Text string
	// Live is true if [Node.Reconfigure] can change the setting.
	Live bool
	// Secret is true if the value is never shown.
	Secret bool
}

// setting is a name and a value in the library's notation.
type setting struct {
	name, value string
}

func (c Config) settings() ([]setting, error) {
	list := make([]setting, 0, len(c))
	for name, value := range c {
		if value = pointee(value); value == nil {
			continue
		}
		text, err := settingText(value, settingRows()[name])
		if err != nil {
			return nil, newError(ErrInvalidArgument, fmt.Sprintf("setting %s: %v", name, err))
		}
		if strings.Contains(name+text, "\x00") {
			return nil, newError(ErrInvalidArgument, "setting "+name+" contains a zero byte")
		}
		list = append(list, setting{name, text})
	}
	slices.SortFunc(list, func(a, b setting) int { return strings.Compare(a.name, b.name) })
	return list, nil
}

// settingRows returns the settings of the library by name.
var settingRows = sync.OnceValue(func() map[string]Setting {
	rows := map[string]Setting{}
	for _, row := range Settings() {
		rows[row.Name] = row
	}
	return rows
})
