// Moves 30 from alice to bob, at most once for the id. Exit status: 0 committed, 1 not, 2 unknown.
//
//	go run transfer.go http://127.0.0.1:7080 order-22
package main

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

const transfer = `{"ops": [
	{"op": "add", "key": "dc1/alice", "by": -30, "min": 0},
	{"op": "add", "key": "dc2/bob", "by": 30}]}`

var client = http.Client{Timeout: 15 * time.Second}

func put(address string) (status int, answer []byte, err error) {
	request, err := http.NewRequest(http.MethodPut, address, strings.NewReader(transfer))
	if err != nil {
		return 0, nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	answer, err = io.ReadAll(response.Body)
	return response.StatusCode, answer, err
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: transfer GATEWAY ID")
		os.Exit(64)
	}
	for attempt := 0; attempt < 10; attempt++ {
		status, answer, err := put(os.Args[1] + "/v1/txn/" + url.PathEscape(os.Args[2]))
		os.Stdout.Write(answer)
		switch {
		case err != nil:
			fmt.Fprintln(os.Stderr, err)
		case status == http.StatusOK:
			return
		case status == http.StatusConflict:
			os.Exit(1)
		case status < 500: // sending it again would not help
			os.Exit(2)
		}
		time.Sleep(time.Second)
	}
	os.Exit(2)
}
