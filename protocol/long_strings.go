package protocol

import (
	"reflect"
	"strings"
)

// appender is a request or a response of kmsg.
type appender interface{ AppendTo([]byte) []byte }

// appendBody appends the encoded m to dst, which is not empty. Strings above MaxStringBytes are cut: kmsg encodes nothing if there is one,
// and any client can cause one, for example with an error message that repeats a long name.
func appendBody(dst []byte, m appender) []byte {
	if out := m.AppendTo(dst); out != nil {
		return out
	}
	return withShortStrings(reflect.ValueOf(m)).Interface().(appender).AppendTo(dst)
}

// withShortStrings returns a copy of v whose strings have at most MaxStringBytes. v is not changed, since parts of it may be shared.
func withShortStrings(v reflect.Value) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	switch kind := v.Kind(); {
	case kind == reflect.String && v.Len() > MaxStringBytes:
		out.SetString(strings.ToValidUTF8(v.String()[:MaxStringBytes], ""))
	case kind == reflect.Pointer && !v.IsNil():
		out.Set(withShortStrings(v.Elem()).Addr())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			if field := out.Field(i); field.CanSet() {
				field.Set(withShortStrings(v.Field(i)))
			}
		}
	case kind == reflect.Slice && v.Len() > 0 && v.Type().Elem().Kind() != reflect.Uint8:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(withShortStrings(v.Index(i)))
		}
	}
	return out
}
