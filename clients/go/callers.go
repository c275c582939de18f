package assent

// The functions in this file inspect the call stack, for what database/sql does not tell a driver. Their results only
// refuse or delay work, or attribute it to a savepoint. They never make a statement join a block.

import (
	"iter"
	"reflect"
	"runtime"
	"strings"
)

var ownPackage = reflect.TypeFor[Client]().PkgPath() + "."

// goroutineID returns the heading of a trace. The runtime has no other name for a goroutine.
func goroutineID() string {
	var buffer [40]byte
	id, _, _ := strings.Cut(string(buffer[:runtime.Stack(buffer[:], false)]), " [")
	return id
}

// callersOf yields the names of the nearest callers of a function in this package, until it reaches the package again.
func callersOf(function string) iter.Seq[string] {
	return func(yield func(string) bool) {
		var counters [32]uintptr
		frames := runtime.CallersFrames(counters[:runtime.Callers(1, counters[:])])
		for isAbove, more := false, true; more; {
			var frame runtime.Frame
			frame, more = frames.Next()
			name, isOwn := strings.CutPrefix(frame.Function, ownPackage)
			if isAbove && (isOwn || !yield(name)) {
				return
			}
			isAbove = isAbove || isOwn && name == function
		}
	}
}

// isInCommitHook reports whether a hook of ent's OnCommit has called a commit. Without a hook, the generated method
// Tx.Commit calls the innermost CommitFunc directly.
func isInCommitHook() bool {
	generated := ""
	for name := range callersOf("(*savepoint).Commit") {
		if generated != "" {
			return name != generated+".(*Tx).Commit"
		} else if prefix, ok := strings.CutSuffix(name, ".CommitFunc.Commit"); ok {
			generated = prefix
		}
	}
	return false
}
