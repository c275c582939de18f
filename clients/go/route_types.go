package assent

import (
	"database/sql"
	"database/sql/driver"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"
)

type pgxTypes interface {
	Scan(oid uint32, format int16, src []byte, dest any) error
}

// typeMap is a copy of the types of a pgx connection, so that buffered rows can be decoded while it does other work.
// This module does not import pgx, so it reaches them by reflection.
type typeMap struct {
	sync.Mutex
	pgxTypes
}

// typeMapOf returns nil for other drivers.
func typeMapOf(conn driver.Conn) *typeMap {
	if types, ok := callMethods(conn, "Conn", "TypeMap", "Copy").(pgxTypes); ok {
		return &typeMap{pgxTypes: types}
	}
	return nil
}

// callMethods calls each method on the result of the one before it. It returns nil if one is missing.
func callMethods(receiver any, names ...string) any {
	value := reflect.ValueOf(receiver)
	for _, name := range names {
		method := value.MethodByName(name)
		if !method.IsValid() || method.Type().NumIn() != 0 || method.Type().NumOut() != 1 {
			return nil
		}
		value = method.Call(nil)[0]
	}
	return value.Interface()
}

// ScanColumn lets a block scan into slices, maps and structs, as pgx does from Go 1.27 on.
func (b *bufferedRows) ScanColumn(ctx driver.ScanContext, index int, dest any) error {
	if b.types != nil && isComposite(dest) {
		name := strings.ToLower(b.columns[index].DatabaseTypeName())
		switch value := b.row[index].(type) {
		case nil:
			return b.types.scan(name, nil, dest)
		case string:
			return b.types.scan(name, []byte(value), dest)
		case []byte:
			return b.types.scan(name, value, dest)
		}
	}
	return sql.ConvertAssign(ctx, dest, b.row[index])
}

// isComposite returns whether database/sql has no conversion of its own for the destination.
func isComposite(dest any) bool {
	if value := reflect.ValueOf(dest); value.Kind() != reflect.Pointer || value.IsNil() {
		return false
	}
	t := reflect.TypeOf(dest)
	for ; t.Kind() == reflect.Pointer && t.Name() == ""; t = t.Elem() {
		if t.Implements(reflect.TypeFor[sql.Scanner]()) {
			return false
		}
	}
	switch t.Kind() {
	case reflect.Slice:
		return t.Elem().Kind() != reflect.Uint8
	case reflect.Struct:
		return !t.ConvertibleTo(reflect.TypeFor[time.Time]())
	default:
		return t.Kind() == reflect.Map || t.Kind() == reflect.Array
	}
}

// scan takes a column's type as pgx names it, which is its OID if the type is not registered.
func (m *typeMap) scan(name string, src []byte, dest any) error {
	m.Lock()
	defer m.Unlock()
	oid, err := strconv.ParseUint(name, 10, 32)
	if err != nil {
		found := reflect.ValueOf(m.pgxTypes).MethodByName("TypeForName").Call([]reflect.Value{reflect.ValueOf(name)})
		if found[1].Bool() {
			oid = found[0].Elem().FieldByName("OID").Uint()
		}
	}
	var format int16 // The driver has decoded bytea, and has left the other types as text.
	if name == "bytea" {
		format = 1
	}
	return m.Scan(uint32(oid), format, src, dest)
}
