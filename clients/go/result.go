package etalon

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
)

// A float64 keeps every number with this many digits.
const exactDigits = 15

// Exact wraps the result pointer of [Client.Call] or [MapResult.Decode]. A number in an untyped place,
// such as a value of a map[string]any, then becomes a [json.Number]. Without Exact it becomes a
// float64, which rounds integers above 2^53.
func Exact(result any) any { return &exactResult{result} }

type exactResult struct{ target any }

func (e *exactResult) UnmarshalJSON(text []byte) error {
	if e.target == nil {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(e.target)
}

func decodeResult(text []byte, result any) error {
	if err := json.Unmarshal(text, result); err != nil {
		message := fmt.Sprintf("the function succeeded, but its result cannot be decoded: %v", err)
		return &Error{Code: codes.Unknown, Message: message, cause: err}
	}
	if _, custom := result.(json.Unmarshaler); !custom && hasLongNumber(text) && roundedNumber.due() {
		var exact any
		if json.Unmarshal(text, Exact(&exact)) == nil && wasRounded(exact, reflect.ValueOf(result)) {
			roundedNumber.log("type", fmt.Sprintf("%T", result))
		}
	}
	return nil
}

// hasLongNumber spares most results the second decoding.
func hasLongNumber(text []byte) bool {
	digits := 0
	for _, c := range text {
		if '0' <= c && c <= '9' {
			if digits++; digits > exactDigits {
				return true
			}
		} else if c != '.' {
			digits = 0
		}
	}
	return false
}

// wasRounded reports whether decoded has a rounded float64 in an untyped place. It follows the exact
// JSON value, so it reads only what the decoder has written.
func wasRounded(exact any, decoded reflect.Value) bool {
	untyped := false
	for exact != nil && (decoded.Kind() == reflect.Pointer || decoded.Kind() == reflect.Interface) {
		untyped, decoded = decoded.Kind() == reflect.Interface, decoded.Elem()
	}
	switch exact := exact.(type) {
	case json.Number:
		return untyped && decoded.Kind() == reflect.Float64 && losesDigits(exact.String(), decoded.Float())
	case map[string]any:
		return memberWasRounded(exact, decoded)
	case []any:
		if decoded.Kind() != reflect.Slice && decoded.Kind() != reflect.Array {
			return false
		}
		for i := range min(len(exact), decoded.Len()) {
			if wasRounded(exact[i], decoded.Index(i)) {
				return true
			}
		}
	}
	return false
}

func memberWasRounded(exact map[string]any, decoded reflect.Value) bool {
	switch decoded.Kind() {
	case reflect.Map:
		for key, value := range decoded.Seq2() {
			if wasRounded(exact[fmt.Sprint(key)], value) {
				return true
			}
		}
	case reflect.Struct:
		for _, field := range reflect.VisibleFields(decoded.Type()) {
			value, err := decoded.FieldByIndexErr(field.Index)
			if err != nil || !field.IsExported() {
				continue
			}
			tag, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			for name, member := range exact {
				if strings.EqualFold(name, cmp.Or(tag, field.Name)) && wasRounded(member, value) {
					return true
				}
			}
		}
	}
	return false
}

// losesDigits reports whether value differs from a JSON number in a digit that the number spells out.
func losesDigits(number string, value float64) bool {
	digits := mantissa(number)
	if strings.ContainsAny(number, ".eE") {
		digits = strings.TrimRight(digits, "0")
	}
	return len(digits) > exactDigits && digits != mantissa(strconv.FormatFloat(value, 'e', len(digits)-1, 64))
}

func mantissa(number string) string {
	number, _, _ = strings.Cut(strings.ToLower(number), "e")
	return strings.TrimLeft(strings.Replace(number, ".", "", 1), "-0")
}
