// This program prints the duration of transfers with each driver and library. The script run builds it with the
// dependencies and the generated ent model of examples/libraries/go.
package main
