package assent

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Timestamp is a point in the cluster's commit order.
type Timestamp uint64

func (t Timestamp) String() string { return strconv.FormatUint(uint64(t), 10) }

// Keys selects one key, a prefix or a range. Keys are strings, which may contain any bytes.
type Keys struct {
	kind       string // the name of the parameter that takes first
	first, end string
}

// Key selects one key.
func Key(key string) Keys { return Keys{kind: "key", first: key} }

// Prefix selects the keys that begin with a prefix.
func Prefix(prefix string) Keys { return Keys{kind: "prefix", first: prefix} }

// Range selects the keys from start up to but not including end. If end is empty, the range has no end.
func Range(start, end string) Keys { return Keys{kind: "start", first: start, end: end} }

func (k Keys) query() url.Values {
	query := url.Values{}
	if k.kind != "" {
		query.Set(k.kind, k.first)
	}
	if k.kind == "start" {
		query.Set("end", k.end)
	}
	return query
}

func (k Keys) addTo(o op) op {
	for name, values := range k.query() {
		o[name] = data(values[0])
	}
	return o
}

func (k Keys) contains(key string) bool {
	switch k.kind {
	case "key":
		return key == k.first
	case "prefix":
		return strings.HasPrefix(key, k.first)
	}
	return key >= k.first && (k.end == "" || key < k.end)
}

// Entry is the state of a key.
type Entry struct {
	Key     string
	Found   bool
	Value   []byte
	Version string // for [HasVersion]; the result of an add has none

	// These fields are not set in the results of a commit.
	Timestamp Timestamp // the snapshot's timestamp, if the read used a snapshot
	Session   string    // for [ReadOptions.Session]
}

// Commit describes a committed transaction. After a one-phase commit, only Databases is set.
type Commit struct {
	ID        string
	TxID      string
	Timestamp Timestamp
	Session   string // for [ReadOptions.Session]
	// Results has an element for each operation if any operation reads or calls a service, and is empty otherwise.
	Results []Result
	// Databases is "committed" if the commit is visible in every database and service, and "unconfirmed" if that is
	// not known yet. It is empty if the transaction has neither, and in the answers of Outcome and Cancel.
	Databases string
	// Warning is set by Outcome and Cancel if a failover or a restore may have discarded keys of this commit.
	Warning string
}

// Result is the result of one operation. Only the fields that belong to the operation are set.
type Result struct {
	Entry     Entry   // from Read, and from Add with ReturnSum
	Entries   []Entry // from ReadRange
	Truncated bool    // from ReadRange: the range has more entries than the limit
	Rows      *Rows   // from SQL
	Service   string  // from Call: the service's name
	Body      []byte  // from Call: the service's response to the prepare, which may be empty
	Lost      string  // If this is not empty, it says why a repeated commit could not return the result again.
}

// Decode parses the JSON result of [Ops.Call] into a value, as [json.Unmarshal] does. It fails if the result is
// lost, empty or not JSON. Its errors have no kind, because the transaction has committed.
func (r Result) Decode(into any) error {
	if r.Lost != "" {
		return fmt.Errorf("assent: the result is no longer available: %s", r.Lost)
	} else if r.Service == "" {
		return errors.New("assent: the result does not belong to a call of a service")
	} else if err := json.Unmarshal(r.Body, into); err != nil {
		return fmt.Errorf("assent: cannot decode the result of the service %s: %w", r.Service, err)
	}
	return nil
}

// Branch is a name for a prepared transaction. On your own connection, run the statements of Begin, then your
// work, and then the statements of Prepare. Pass the name to [Ops.Branch].
type Branch struct {
	Name    string   `json:"branch"`
	Begin   []string `json:"begin"`
	Prepare []string `json:"prepare"`
	// PrepareWithID is the template for [Branch.PrepareFor], if the database needs one.
	PrepareWithID []string `json:"prepare_with_id"`
}

// PrepareFor replaces Prepare for a branch that will commit under this id, so that the database has evidence of it.
func (b Branch) PrepareFor(id string) []string {
	if len(b.PrepareWithID) == 0 {
		return b.Prepare
	}
	statements := make([]string, len(b.PrepareWithID))
	for i, each := range b.PrepareWithID {
		statements[i] = strings.ReplaceAll(each, "{id}", hex.EncodeToString([]byte(id)))
	}
	return statements
}

// data is a key or a value in JSON: a string if it is valid UTF-8, and otherwise an object with its bytes in hex.
type data string

func (d data) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(d)) {
		return json.Marshal(string(d))
	}
	return json.Marshal(op{"hex": hex.EncodeToString([]byte(d))})
}

func (d *data) UnmarshalJSON(text []byte) error {
	if text[0] != '{' {
		return json.Unmarshal(text, (*string)(d))
	}
	var object struct{ Hex string }
	if err := json.Unmarshal(text, &object); err != nil {
		return err
	}
	raw, err := hex.DecodeString(object.Hex)
	*d = data(raw)
	return err
}

type entryJSON struct {
	Key, Value data
	Found      bool
	Version    string
}

func (e entryJSON) entry() Entry {
	entry := Entry{Key: string(e.Key), Found: e.Found, Version: e.Version}
	if e.Found {
		entry.Value = []byte(e.Value)
	}
	return entry
}

type pageJSON struct {
	entryJSON
	Entries       []entryJSON
	Next, Session string
	Timestamp     Timestamp `json:",string"`
}

func (p *pageJSON) read(e entryJSON) Entry {
	entry := e.entry()
	entry.Timestamp, entry.Session = p.Timestamp, p.Session
	return entry
}

func (p *pageJSON) entries() (entries []Entry) {
	if p.Found {
		return []Entry{p.read(p.entryJSON)}
	}
	for _, e := range p.Entries {
		entries = append(entries, p.read(e))
	}
	return entries
}

type commitJSON struct {
	Status, ID, TxID, Session, Databases, Warning string
	Timestamp                                     Timestamp `json:",string"`
	Results                                       []struct {
		entryJSON
		rowsJSON
		Entries   []entryJSON
		Truncated bool
		Service   string
		Result    data
		Lost      string
	}
}

func (c *commitJSON) commit() *Commit {
	commit := &Commit{ID: c.ID, TxID: c.TxID, Timestamp: c.Timestamp, Session: c.Session, Databases: c.Databases}
	commit.Warning = c.Warning
	for _, r := range c.Results {
		result := Result{Entry: r.entry(), Truncated: r.Truncated, Rows: r.rows(), Lost: r.Lost}
		if r.Service != "" {
			result.Service, result.Body = r.Service, []byte(r.Result)
		}
		for _, e := range r.Entries {
			result.Entries = append(result.Entries, e.entry())
		}
		commit.Results = append(commit.Results, result)
	}
	return commit
}
