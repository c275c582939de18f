package assent

import (
	"container/list"
	"context"
	"sync"
	"time"
)

const (
	freeRequests = 256                  // This many can be in flight without any wait.
	startEvery   = 2 * time.Millisecond // A further one starts after this time, even if none has been answered.
)

// slowStart limits how fast the number of requests in flight grows. Each one needs a connection, and a process that
// opens thousands at once has no time left to read the refusals that would stop it. As in TCP, a success makes room for
// two requests, so the cluster still sees that there is more demand than it can serve.
type slowStart struct {
	mutex   sync.Mutex
	entered int       // It includes those that wait.
	waiting list.List // Each element is a channel, which is closed when its request may start.
	ticking bool
}

// enter waits for the request's turn, but no longer than the limit. The caller must then call leave.
func (s *slowStart) enter(ctx context.Context, limit time.Duration) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.entered++; s.entered-s.waiting.Len() <= freeRequests {
		return
	}
	turn := make(chan struct{})
	place := s.waiting.PushBack(turn)
	if !s.ticking {
		s.ticking = true
		time.AfterFunc(startEvery, s.tick)
	}
	s.mutex.Unlock()
	ctx, cancel := context.WithTimeout(ctx, limit)
	select {
	case <-turn:
	case <-ctx.Done():
	}
	cancel()
	s.mutex.Lock()
	s.waiting.Remove(place)
}

func (s *slowStart) leave(succeeded bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.entered--
	s.startNext()
	if succeeded {
		s.startNext()
	}
}

func (s *slowStart) startNext() {
	if first := s.waiting.Front(); first != nil {
		close(s.waiting.Remove(first).(chan struct{}))
	}
}

func (s *slowStart) tick() {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.startNext()
	if s.ticking = s.waiting.Len() > 0; s.ticking {
		time.AfterFunc(startEvery, s.tick)
	}
}
