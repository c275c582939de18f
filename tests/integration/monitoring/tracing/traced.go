// Usage: traced URL TRACE SPAN LABEL. It commits in that span, under the id go.
package main

import (
	"context"
	"log"
	"net/http"
	"os"

	"assent.example/assent"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	otel.SetTextMapPropagator(propagation.TraceContext{})
	parent := propagation.MapCarrier{"traceparent": "00-" + os.Args[2] + "-" + os.Args[3] + "-01"}
	ctx := otel.GetTextMapPropagator().Extract(context.Background(), parent)
	client := must(assent.NewClient(os.Args[1], assent.Config{
		WrapTransport: func(base http.RoundTripper) http.RoundTripper { return otelhttp.NewTransport(base) },
	}))
	client.Combine = true
	txn := client.Txn()
	txn.ID = "go"
	txn.Put("a", nil)
	txn.Label("\n")
	if _, err := txn.Commit(ctx); err == nil {
		log.Fatal("a bad label was accepted")
	}
	txn.Label(os.Args[4])
	must(txn.Commit(ctx))
}
