package main

import (
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"time"

	"assent.example/assent"
)

const (
	lightRate = 4.0
	callsMax  = 10000 // Further calls wait, which lowers the offered load.
)

var queueName = regexp.MustCompile(`queue for (.*) (is too|gets more)`)

type call struct {
	sent, ended time.Duration
	err         error
}

type history struct {
	began time.Time
	busy  sync.WaitGroup
	mutex sync.Mutex
	calls []call
}

func (h *history) record(do func() error) {
	sent := time.Since(h.began)
	err := do()
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.calls = append(h.calls, call{sent, time.Since(h.began), err})
}

// arrive makes calls at random times until the end, whatever the answers.
func (h *history) arrive(do func() error, rate float64, end time.Duration) {
	open := make(chan struct{}, callsMax)
	for at := time.Since(h.began); max(at, time.Since(h.began)) < end; at += time.Duration(rand.ExpFloat64() / rate * 1e9) {
		time.Sleep(at - time.Since(h.began))
		open <- struct{}{}
		h.busy.Add(1)
		go func() {
			defer h.busy.Done()
			h.record(do)
			<-open
		}()
	}
}

func (h *history) count(chosen func(call) bool) (n float64) {
	for _, c := range h.calls {
		if chosen(c) {
			n++
		}
	}
	return n
}

func (h *history) share(chosen func(call) bool) float64 {
	return h.count(chosen) / float64(len(h.calls))
}

func (h *history) rate(from, to time.Duration) float64 {
	return h.count(func(c call) bool { return c.err == nil && from <= c.ended && c.ended < to }) / (to - from).Seconds()
}

func (h *history) median(chosen func(call) bool) time.Duration {
	times := []time.Duration{0}
	for _, c := range h.calls {
		if chosen(c) {
			times = append(times, c.ended-c.sent)
		}
	}
	slices.Sort(times)
	return times[len(times)/2]
}

func committed(c call) bool { return c.err == nil }
func failed(c call) bool    { return c.err != nil }

func (h *history) commonestCause() (commonest string) {
	counts := map[string]int{}
	for _, c := range h.calls {
		if c.err == nil {
			continue
		}
		cause := c.err.Error()
		if own := new(assent.Error); errors.As(c.err, &own) {
			cause = own.Kind.Error() + " " + own.Reason
			if queue := queueName.FindStringSubmatch(own.Message); queue != nil {
				cause += ": " + queue[1]
			}
		}
		if counts[cause]++; counts[cause] > counts[commonest] {
			commonest = cause
		}
	}
	return commonest
}

func (s scenario) capacity() float64 {
	const warm, end = 3 * time.Second, 6 * time.Second
	h := &history{began: time.Now()}
	for range s.clients {
		h.busy.Add(1)
		go func() {
			defer h.busy.Done()
			for time.Since(h.began) < end {
				h.record(s.heavy)
			}
		}()
	}
	h.busy.Wait()
	if h.rate(warm, end) == 0 {
		must(0, h.calls[0].err)
	}
	return h.rate(warm, end)
}

type figures struct {
	offered, commits        float64 // These are multiples of the capacity.
	refused, unknown, light float64 // These are shares of the calls.
	refusal, recovery       time.Duration
	cause                   string
}

func (s scenario) offer(capacity, factor float64, peak time.Duration) figures {
	before := &history{began: time.Now()}
	before.arrive(s.heavy, capacity/4, time.Second)
	before.busy.Wait()
	normal := 2*before.median(committed) + 100*time.Millisecond

	began := time.Now()
	heavy, light, after := &history{began: began}, &history{began: began}, &history{began: began}
	light.busy.Add(1)
	go func() {
		defer light.busy.Done()
		light.arrive(s.light, lightRate, peak)
	}()
	heavy.arrive(s.heavy, factor*capacity, peak)
	after.arrive(s.heavy, capacity/4, peak+calm)
	for _, h := range []*history{heavy, light, after} {
		h.busy.Wait()
	}

	// The latency is normal from the first quarter of a second in which all calls are quick and succeed.
	recovery := time.Duration(0)
	for step := time.Second / 4; recovery < calm; recovery += step {
		within := func(c call) bool { return peak+recovery <= c.sent && c.sent < peak+recovery+step }
		if after.count(within) > 0 && after.count(func(c call) bool { return within(c) && (failed(c) || c.ended-c.sent > normal) }) == 0 {
			break
		}
	}
	return figures{
		offered:  float64(len(heavy.calls)) / peak.Seconds() / capacity,
		commits:  heavy.rate(onset, peak) / capacity,
		refused:  heavy.share(failed),
		unknown:  heavy.share(func(c call) bool { return errors.Is(c.err, assent.ErrUnknown) }),
		light:    light.share(committed),
		refusal:  heavy.median(func(c call) bool { return failed(c) && c.err != errNoConnection }),
		recovery: recovery,
		cause:    heavy.commonestCause(),
	}
}
