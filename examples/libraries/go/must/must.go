// Package must keeps the examples short.
package must

import "log"

// Get returns the value, or ends the program if there is an error.
func Get[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
