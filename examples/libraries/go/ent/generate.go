// This program moves 30 from Alice to Bob with ent. Run `go generate`, and then `go run -tags generated .`.
package main

//go:generate go tool ent generate --feature sql/execquery ./model/schema
