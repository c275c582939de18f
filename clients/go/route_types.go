package assent

import (
	"database/sql/driver"
	"reflect"
	"sync"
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
	value := reflect.ValueOf(conn)
	for _, name := range []string{"Conn", "TypeMap", "Copy"} {
		method := value.MethodByName(name)
		if !method.IsValid() || method.Type().NumIn() != 0 || method.Type().NumOut() != 1 {
			return nil
		}
		value = method.Call(nil)[0]
	}
	if types, ok := value.Interface().(pgxTypes); ok {
		return &typeMap{pgxTypes: types}
	}
	return nil
}
