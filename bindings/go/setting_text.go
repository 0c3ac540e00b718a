//go:build cgo

package clustergossip

// Values of Go in the notation of settings. An error here never has a value, because a secret may
// stand under a misspelt name too.

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// settingText returns a value in the library's notation. row is the zero Setting for an unknown
// name.
func settingText(value any, row Setting) (string, error) {
	if duration, is := value.(time.Duration); is {
		return durationText(duration), nil
	}
	v := reflect.ValueOf(value)
	if v.Kind() == reflect.Bool && row.Type != "" && row.Type != "choice" {
		return "", fmt.Errorf("the value is a bool, but must be of type %s", row.Type)
	}
	if text, is := scalarText(value); is {
		if v.Kind() == reflect.Bool && text == strconv.FormatBool(v.Bool()) {
			text = map[bool]string{true: "on", false: "off"}[v.Bool()]
		}
		return text, nil
	}
	if row.Type != "" && row.Type != "list" {
		return "", fmt.Errorf("the value is a %T, but must be of type %s", value, row.Type)
	}
	switch kind := v.Kind(); {
	case kind == reflect.Map:
		return pairsText(v, row.Name != "" && !row.Secret)
	case (kind == reflect.Slice || kind == reflect.Array) && v.Type().Elem().Kind() != reflect.Uint8:
		return listText(v)
	}
	return "", fmt.Errorf("a value of type %T cannot be converted to a string", value)
}

// pointee follows pointers, unless they have a String method of their own. It returns nil for a nil
// pointer.
func pointee(value any) any {
	v := reflect.ValueOf(value)
	if v.Kind() != reflect.Pointer {
		return value
	}
	if v.IsNil() {
		return nil
	}
	inner := v.Elem().Interface()
	_, hasText := value.(fmt.Stringer)
	if _, innerHasText := inner.(fmt.Stringer); hasText && !innerHasText {
		return value
	}
	return inner
}

// scalarText returns a text, number or bool as text; false for other values.
func scalarText(value any) (string, bool) {
	if value, is := value.(fmt.Stringer); is {
		return value.String(), true
	}
	switch v := reflect.ValueOf(value); {
	case v.CanFloat():
		return strconv.FormatFloat(v.Float(), 'f', -1, v.Type().Bits()), true
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10), true
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10), true
	case v.Kind() == reflect.Bool:
		return strconv.FormatBool(v.Bool()), true
	case v.Kind() == reflect.String:
		return v.String(), true
	}
	return "", false
}

// itemText returns a part of a list or map as text. Errors call it by the name in what.
func itemText(item reflect.Value, what string) (string, error) {
	value := pointee(item.Interface())
	text, is := scalarText(value)
	if !is {
		return "", fmt.Errorf("%s is %T, but must be a string, number or bool", what, value)
	}
	if strings.Contains(text, ",") {
		return "", fmt.Errorf("%s contains a comma, which separates items; pass a slice instead", what)
	}
	return text, nil
}

func listText(list reflect.Value) (text string, err error) {
	items := make([]string, list.Len())
	for i := range items {
		if items[i], err = itemText(list.Index(i), fmt.Sprint("item ", i+1)); err != nil {
			return "", err
		}
	}
	return strings.Join(items, ","), nil
}

func pairsText(pairs reflect.Value, showsNames bool) (string, error) {
	var items []string
	for key, value := range pairs.Seq2() {
		shown := "an item"
		if showsNames {
			shown = strconv.Quote(fmt.Sprint(key))
		}
		name, err := itemText(key, "the name of "+shown)
		if err != nil {
			return "", err
		}
		if strings.Contains(name, "=") {
			return "", fmt.Errorf("the name of %s contains a '='", shown)
		}
		text, err := itemText(value, "the value of "+shown)
		if err != nil {
			return "", err
		}
		items = append(items, name+"="+text)
	}
	slices.Sort(items)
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
