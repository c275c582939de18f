package assent

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"time"
)

const (
	// serverIdentity tells apart the servers behind one address, whose sessions have the same numbers.
	serverIdentity = "HEX(CONCAT_WS(' ', @@hostname, @@port, @@server_id))"
	killTimeout    = 10 * time.Second
)

// reserveForBranch takes the server connection on which a block will run its own transaction.
func (c *routedConn) reserveForBranch(ctx context.Context) (*serverConn, error) {
	if err := c.connector.pool.take(ctx, &c.lease); err != nil {
		return nil, err
	}
	c.isBranch = true
	return c.lease.server, nil
}

// noteSession finds out how to end the session of an XA branch. It asks once for each server connection.
func (c *sqlConn) noteSession(ctx context.Context) error {
	if c.server == nil || c.server.kill != "" {
		return nil
	}
	var id uint64
	var server string
	if err := c.tx.QueryRowContext(ctx, "SELECT CONNECTION_ID(), "+serverIdentity).Scan(&id, &server); err != nil {
		return err
	}
	c.server.kill = fmt.Sprintf("KILL CONNECTION IF(%s = '%s', %d, 0)", serverIdentity, server, id)
	return nil
}

// carrier is the context key of a *any, which takes a panic past the block's sql.Tx. A panic in one of its queries, as
// in a driver.Valuer, would make its Rollback wait forever.
type carrier struct{}

var errPanicked = invalid("the driver or an argument has panicked")

// passingPanics runs a query on the block's sql.Tx, and repeats the driver's panic.
func passingPanics(ctx context.Context, query func(context.Context) (*sql.Rows, error)) (*sql.Rows, error) {
	var carried any
	rows, err := query(context.WithValue(ctx, carrier{}, &carried))
	if carried != nil {
		panic(carried)
	}
	return rows, err
}

// onBranch sends a statement of the block's own transaction.
//
// To interrupt a statement, the driver for MariaDB and MySQL only closes its socket. The server does not notice that
// while the statement waits for a lock, so the branch would keep its own locks.
func onBranch[T any](ctx context.Context, c *routedConn, args []driver.NamedValue,
	work func([]driver.NamedValue) (T, error)) (result T, err error) {
	if carried, ok := ctx.Value(carrier{}).(*any); ok {
		defer func() {
			if *carried = recover(); *carried != nil {
				err = errPanicked
			}
		}()
	}
	result, err = onServer(ctx, c, args, work)
	if server := c.lease.server; err != nil && ctx.Err() != nil && server != nil && server.kill != "" && server.isBroken() {
		go c.connector.execApart(server.kill)
		server.kill = ""
	}
	return result, err
}

// execApart opens a connection for the statement, because the pool may have no free one.
func (c *connector) execApart(statement string) {
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	db := sql.OpenDB(serverConnector{c.source})
	defer db.Close()
	_, _ = db.ExecContext(ctx, statement)
}
