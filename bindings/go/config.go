//go:build cgo

package clustergossip

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Config has the settings of a node by name. [Settings] lists all settings. The library checks
// names and values, so this package also supports settings of newer libraries. A value is one of
// these:
//
//   - a string, in the library's notation
//   - a bool, for a setting that is on or off
//   - an integer or a float; a size is in bytes, and a duration in milliseconds
//   - a [time.Duration]
//   - a []string: a list, separated by commas
//   - a map[string]string: a list of "name=value"
//   - anything with a String method, such as a netip.AddrPort
//   - nil: the default
//
// [Options] has the same settings as fields with types.
type Config map[string]any

// Configuration is a [Config] or [Options].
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
			if field.Kind() == reflect.Pointer {
				field = field.Elem()
			}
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
		if value == nil {
			continue
		}
		text, err := settingText(value)
		if kind := settingTypes()[name]; err == nil &&
			reflect.TypeOf(value).Kind() == reflect.Bool && kind != "" && kind != "choice" {
			err = fmt.Errorf("%v is a bool, but the value is of type %s", value, kind)
		}
		if err != nil {
			return nil, newError(ErrInvalidArgument, fmt.Sprintf("setting %s: %v", name, err))
		}
		list = append(list, setting{name, text})
	}
	slices.SortFunc(list, func(a, b setting) int { return strings.Compare(a.name, b.name) })
	return list, nil
}

// settingTypes returns the type of each setting, as in [Setting].
var settingTypes = sync.OnceValue(func() map[string]string {
	types := map[string]string{}
	for _, row := range Settings() {
		types[row.Name] = row.Type
	}
	return types
})

// settingText returns a value in the library's notation.
func settingText(value any) (string, error) {
	switch value := value.(type) {
	case string:
		return value, nil
	case time.Duration:
		return durationText(value), nil
	case []string:
		return joined(value)
	case map[string]string:
		items := make([]string, 0, len(value))
		for name, each := range value {
			if strings.Contains(name, "=") {
				return "", fmt.Errorf("the name %q contains a '='", name)
			}
			items = append(items, name+"="+each)
		}
		slices.Sort(items)
		return joined(items)
	case fmt.Stringer:
		return value.String(), nil
	}
	switch v := reflect.ValueOf(value); v.Kind() {
	case reflect.String:
		return v.String(), nil
	case reflect.Bool:
		if v.Bool() {
			return "on", nil
		}
		return "off", nil
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return strconv.FormatInt(v.Int(), 10), nil
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return strconv.FormatUint(v.Uint(), 10), nil
	case reflect.Float32, reflect.Float64:
		return strconv.FormatFloat(v.Float(), 'f', -1, 64), nil
	}
	return "", fmt.Errorf("a value of type %T cannot be written as text", value)
}

func joined(items []string) (string, error) {
	for _, item := range items {
		if strings.Contains(item, ",") {
			// The library would read it as two items.
			return "", fmt.Errorf("%q contains a comma, which separates items", item)
		}
	}
	return strings.Join(items, ","), nil
}

// durationText writes the exact duration in milliseconds, without rounding, so that the library can
// reject a duration that is too fine.
func durationText(d time.Duration) string {
	sign := ""
	ns := uint64(d)
	if d < 0 {
		sign, ns = "-", -ns
	}
	text := sign + strconv.FormatUint(ns/1e6, 10)
	if rest := ns % 1e6; rest != 0 {
		text += "." + strings.TrimRight(fmt.Sprintf("%06d", rest), "0")
	}
	return text + "ms"
}
