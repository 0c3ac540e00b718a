//go:build cgo

package clustergossip

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
)

// formatEmbedder prints the struct that embeds a Config or Options, and reports whether there is
// such a struct. Only their Format methods may call it.
//
// Go promotes Format to the embedding struct, whose own fields would then be missing. The method
// must stay, because nothing else can redact Keys. fmt offers no access to the outer value, so this
// reads it from fmt's printer. If a later Go version renames that field, only the redacted settings
// are printed.
func formatEmbedder(f fmt.State, verb rune) bool {
	// A struct whose own Format method calls ours has already chosen which fields to show.
	caller, _, _, _ := runtime.Caller(2)
	printer := reflect.Indirect(reflect.ValueOf(f))
	if !strings.HasPrefix(runtime.FuncForPC(caller).Name(), "fmt.") ||
		printer.Kind() != reflect.Struct || !printer.FieldByName("arg").CanAddr() {
		return false
	}
	operand := fieldValue(printer.FieldByName("arg"))
	outer := reflect.Indirect(reflect.ValueOf(operand))
	// A String method may exist to hide fields, and calling it could recurse into Format.
	_, isStringer := operand.(fmt.Stringer)
	if isStringer || outer.Kind() != reflect.Struct || outer.Type() == reflect.TypeFor[Options]() {
		return false
	}
	if outer.CanAddr() {
		fmt.Fprint(f, "&")
	}
	formatFields(f, verb, outer)
	return true
}

// formatFields prints a struct as fmt does if the struct has no methods.
func formatFields(f fmt.State, verb rune, value reflect.Value) {
	addressable := reflect.New(value.Type()).Elem()
	addressable.Set(value)
	name, separator := "", " "
	if verb == 'v' && f.Flag('#') {
		name, separator = value.Type().String(), ", "
	}
	var fields []string
	for i := range value.NumField() {
		field, format := addressable.Field(i), fmt.FormatString(f, verb)
		content := fieldValue(field)
		_, isStringer := content.(fmt.Stringer)
		// Like fmt, print the address of a nested pointer, which may lead back to this struct.
		if pointer := reflect.ValueOf(content); pointer.Kind() == reflect.Pointer &&
			!isStringer && !value.Type().Field(i).Anonymous {
			content = pointer.UnsafePointer()
		}
		if verb == 'v' && (f.Flag('+') || f.Flag('#')) {
			format = value.Type().Field(i).Name + ":" + format
		}
		fields = append(fields, fmt.Sprintf(format, content))
	}
	fmt.Fprintf(f, "%s{%s}", name, strings.Join(fields, separator))
}

// fieldValue reads an addressable field, even if it is unexported.
func fieldValue(field reflect.Value) any {
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface()
}
