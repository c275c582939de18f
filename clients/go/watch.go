package assent

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"
)

// A gateway sends a position every ten seconds, so a stream that is silent for this long is broken.
const maxSilence = 25 * time.Second

// Update holds everything that was committed at one timestamp.
type Update struct {
	Timestamp Timestamp // Another watch can resume from here.
	Changes   []Change
	Events    []Event
}

// Change is a write to a key.
type Change struct {
	TxID, Key string
	Value     []byte
	Deleted   bool
}

// Event is an event that a transaction has published.
type Event struct {
	TxID, Topic, Key, Type string
	Payload                []byte
}

type updateJSON struct {
	Reason, Message string
	Timestamp       Timestamp `json:",string"`
	Changes         []struct {
		TxID                      string
		Topic                     *data
		Key, Value, Type, Payload data
		Deleted                   bool
	}
}

func (u *updateJSON) update() Update {
	update := Update{Timestamp: u.Timestamp}
	for _, c := range u.Changes {
		if c.Topic != nil {
			update.Events = append(update.Events,
				Event{c.TxID, string(*c.Topic), string(c.Key), string(c.Type), []byte(c.Payload)})
		} else {
			update.Changes = append(update.Changes, Change{c.TxID, string(c.Key), []byte(c.Value), c.Deleted})
		}
	}
	return update
}

// Watcher delivers commits once and in order, and reconnects when necessary. Only Close may be called concurrently
// with other methods.
type Watcher struct {
	client   *Client
	ctx      context.Context
	cancel   context.CancelFunc
	keys     Keys
	position Timestamp

	stream *bufio.Reader // nil while there is no connection
	source *gateway      // the gateway of the stream
	hangUp func()
}

// Watch watches the commits after a timestamp, or after this call if since is 0. The watch lasts until the context
// ends or Close is called.
func (c *Client) Watch(ctx context.Context, keys Keys, since Timestamp) (*Watcher, error) {
	w := &Watcher{client: c, keys: keys, position: since, source: c.choose(nil)}
	w.ctx, w.cancel = context.WithCancel(ctx)
	// The first event is the starting position.
	if _, err := w.event(); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Next waits for the next update. It fails if no gateway can be reached for the client's timeout.
func (w *Watcher) Next() (Update, error) {
	for {
		event, err := w.event()
		if err != nil {
			return Update{}, err
		}
		if len(event.Changes) > 0 {
			return event.update(), nil
		}
	}
}

// Position returns the timestamp up to which all commits have been delivered.
func (w *Watcher) Position() Timestamp { return w.position }

// Close ends the watch. Next then returns an error that matches [context.Canceled].
func (w *Watcher) Close() { w.cancel() }

func (w *Watcher) event() (*updateJSON, error) {
	var tries *retry
	for w.ctx.Err() == nil {
		event, failure := w.read()
		if failure == nil {
			w.position = event.Timestamp
			return event, nil
		}
		w.hangUp()
		w.stream = nil
		if w.ctx.Err() != nil {
			break
		}
		if tries == nil {
			tries = w.client.newRetry()
		}
		w.client.note(w.source, healthAfter(failure))
		if tries.isFinal(w.client, w.source, failure) {
			return nil, failure
		}
		tries.holds[w.source] = failure.retryAt
		if next := tries.waitForGateway(w.ctx, w.client); next != nil {
			w.source = next
		} else if w.ctx.Err() == nil {
			return nil, failure
		}
	}
	return nil, &Error{Kind: ErrUnavailable, Reason: "CANCELLED", Message: "the watch has ended", Cause: w.ctx.Err()}
}

func (w *Watcher) connect() *Error {
	ctx, cancel := context.WithCancel(w.ctx)
	w.hangUp = cancel
	defer time.AfterFunc(maxSilence, cancel).Stop()
	query := w.keys.query()
	if w.position != 0 {
		query.Set("since", w.position.String())
	}
	r := &request{method: http.MethodGet, path: "/v1/watch?" + query.Encode(), untimed: true}
	response, failure := w.client.send(ctx, w.source, r, 0)
	if failure != nil {
		return failure
	}
	context.AfterFunc(ctx, func() { response.Body.Close() })
	if response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(response.Body, 1<<16))
		return failureOf(response, body)
	}
	w.stream = bufio.NewReader(impatientReader{response.Body, cancel})
	return nil
}

// impatientReader closes the stream if a read waits for too long.
type impatientReader struct {
	io.Reader
	hangUp func()
}

func (r impatientReader) Read(buffer []byte) (int, error) {
	defer time.AfterFunc(maxSilence, r.hangUp).Stop()
	return r.Reader.Read(buffer)
}

func (w *Watcher) read() (*updateJSON, *Error) {
	if w.stream == nil {
		if failure := w.connect(); failure != nil {
			return nil, failure
		}
	}
	for {
		line, err := w.stream.ReadBytes('\n')
		payload, isData := bytes.CutPrefix(line, []byte("data: "))
		if err == nil && !isData {
			continue
		}
		var event updateJSON
		if err == nil {
			err = json.Unmarshal(payload, &event)
		}
		if err != nil {
			return nil, connectionError(w.source, err)
		}
		if event.Reason != "" {
			return nil, &Error{Kind: ErrRefused, Reason: event.Reason, Message: event.Message}
		}
		return &event, nil
	}
}
