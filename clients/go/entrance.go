package assent

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// closed is a gateway's notice that it will refuse similar transactions. Op counts from 1. With 0, the notice is about
// all transactions with the same label, statements and services.
type closed struct {
	Ms uint32
	Op uint16
}

type closure struct {
	until   time.Time
	refusal Error
}

// entrance refuses such transactions without a request.
type entrance struct {
	mutex    sync.Mutex
	closures map[string]closure
}

func (o *Ops) entranceKey(number int) string {
	if number > 0 {
		return fmt.Sprint(o.ops[number-1])
	}
	key := []byte(o.label)
	for _, each := range o.ops {
		key = fmt.Appendln(key, each["database"], each["statement"], each["service"])
	}
	return string(key)
}

func (e *entrance) check(t *Ops, id string) *Error {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	maps.DeleteFunc(e.closures, func(_ string, c closure) bool { return time.Now().After(c.until) })
	if len(e.closures) == 0 || slices.ContainsFunc(t.ops, func(each op) bool { return each["op"] == "branch" }) {
		return nil
	}
	for number := range len(t.ops) + 1 {
		if c, ok := e.closures[t.entranceKey(number)]; ok {
			c.refusal.ID = id
			return &c.refusal
		}
	}
	return nil
}

func (e *entrance) hear(t *Ops, err error) {
	var refusal *Error
	if !errors.As(err, &refusal) || refusal.Kind == ErrUnknown || refusal.closed.Ms == 0 ||
		int(refusal.closed.Op) > len(t.ops) {
		return
	}
	key := t.entranceKey(int(refusal.closed.Op))
	e.mutex.Lock()
	defer e.mutex.Unlock()
	if e.closures == nil {
		e.closures = map[string]closure{}
	}
	if _, known := e.closures[key]; !known {
		e.closures[key] = closure{time.Now().Add(time.Duration(refusal.closed.Ms) * time.Millisecond),
			Error{Kind: ErrUnavailable, Reason: refusal.Reason, Message: refusal.Message, RetryAfter: refusal.RetryAfter}}
	}
}
