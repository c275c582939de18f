package assent

import (
	"fmt"
	"slices"

	"assent.example/assent/internal/rules"
)

// state is a row of the table BLOCK_STATES in clients/rules/rules.ini, which explains them.
type state string

const (
	stateOpen      state = "open"
	stateEnding    state = "ending"
	statePreparing state = "preparing"
	stateRequested state = "requested"
	stateCommitted state = "committed"
	stateFailed    state = "failed"
	stateMixed     state = "mixed"
	stateUnknown   state = "unknown"
)

// is may be called by any goroutine.
func (s *scope) is(states ...state) bool { return slices.Contains(states, s.state.Load().(state)) }

// move is the only function that changes the state. It waits for an operation that is being added.
func (s *scope) move(next state) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if current := s.state.Swap(next).(state); !slices.Contains(rules.BlockStates[string(current)], string(next)) {
		panic(fmt.Sprintf("assent: a block cannot go from the state %s to %s", current, next))
	}
}
