package assent

import (
	"slices"
	"sync"
	"time"
)

// offer is a gateway's answer with a name.
type offer struct {
	Branch
	KeepMs   uint32 `json:"keep_ms"`
	Template *template
	Impaired bool
}

// spare is a name under which nothing has been prepared.
type spare struct {
	Branch
	template *template
	key      nameKey
	expiry   time.Time
	impaired bool // A part of the cluster was unavailable.
}

// spares keeps the names that blocks leave to later ones.
type spares struct {
	mutex sync.Mutex
	names []spare
}

func (s *spares) keep(name spare) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.names = append(s.names, name)
}

func (s *spares) take(key nameKey) (spare, bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	now := time.Now()
	s.names = slices.DeleteFunc(s.names, func(name spare) bool { return !now.Before(name.expiry) })
	for i, name := range s.names {
		if name.key == key {
			s.names = slices.Delete(s.names, i, i+1)
			return name, true
		}
	}
	return spare{}, false
}

func (s *spares) clear() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.names = nil
}
