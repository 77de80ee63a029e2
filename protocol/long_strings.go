package protocol

import (
	"reflect"
	"strings"
	"unicode/utf8"
)

// CutMessageBytes is what remains of a message that is too long for a response. Such a message repeats a client's input, and a response
// may have many of them, so much less is kept than would fit.
const CutMessageBytes = 1 << 10

// Cut returns the first n bytes of s at most, without splitting a UTF-8 sequence. The result shares the memory of s.
func Cut(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for end := n; end >= 0 && end > n-utf8.UTFMax; end-- {
		if utf8.RuneStart(s[end]) {
			return s[:end]
		}
	}
	return s[:n]
}

// fitting returns message, or its beginning if it is too long to be encoded.
func fitting(message *string) *string {
	if message == nil || len(*message) <= MaxStringBytes {
		return message
	}
	return new(Cut(*message, CutMessageBytes))
}

// cutMessages cuts the texts for humans in a kmsg struct that are too long to be encoded. Names and ids are left alone, because
// a part of one would identify something else.
func cutMessages(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		cutMessages(v.Elem())
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			for i := range v.Len() {
				cutMessages(v.Index(i))
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			switch name, f := v.Type().Field(i).Name, v.Field(i); {
			case strings.HasSuffix(name, "ErrorMessage") || name == "StatusDetail":
				cutMessage(f)
			case f.CanSet():
				cutMessages(f)
			}
		}
	}
}

func cutMessage(field reflect.Value) {
	switch p := field.Addr().Interface().(type) {
	case *string:
		*p = *fitting(p)
	case **string:
		*p = fitting(*p) // the string itself may be shared with other responses
	}
}
