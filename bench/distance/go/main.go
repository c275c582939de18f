//go:build generated

package main

import (
	"context"
	"crypto/rand"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	entsql "entgo.io/ent/dialect/sql"
	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/jmoiron/sqlx"
	"github.com/lib/pq"
	gormmysql "gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"assent.example/assent"
	"assent.example/assent/assentpgx"
	"libraries/ent/model"
)

// side is one database of a transfer.
type side struct {
	database assent.Database
	exec     func(ctx context.Context, b *assent.Block, statement string) error
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func errorOf(_ any, err error) error { return err }

func plain(name string, source driver.Connector) side {
	return side{assent.DB(assent.OpenDB(source)), func(ctx context.Context, b *assent.Block, statement string) error {
		return errorOf(b.Tx(name).ExecContext(ctx, statement))
	}}
}

func native(pool *pgxpool.Pool) side {
	return side{assentpgx.Pool(pool), func(ctx context.Context, b *assent.Block, statement string) error {
		return errorOf(assentpgx.Tx(b, "ledger").Exec(ctx, statement))
	}}
}

func library(way, dialect string, source driver.Connector) side {
	db := assent.OpenDB(source)
	var exec func(context.Context, string, ...any) (sql.Result, error)
	switch way {
	case "sqlx":
		exec = sqlx.NewDb(db, dialect).ExecContext
	case "ent":
		exec = model.NewClient(model.Driver(entsql.OpenDB(dialect, db))).ExecContext
	case "GORM":
		orm := must(gorm.Open(map[string]gorm.Dialector{"postgres": postgres.New(postgres.Config{Conn: db}),
			"mysql": gormmysql.New(gormmysql.Config{Conn: db})}[dialect], &gorm.Config{Logger: logger.Discard}))
		exec = func(ctx context.Context, statement string, _ ...any) (sql.Result, error) {
			return nil, orm.WithContext(ctx).Exec(statement).Error
		}
	}
	return side{assent.DB(db), func(ctx context.Context, _ *assent.Block, statement string) error {
		return errorOf(exec(ctx, statement))
	}}
}

func measure(way string, ledger, shop side) {
	databases := assent.Databases{"ledger": ledger.database, "shop": shop.database}
	for onePhase := range 2 {
		client := must(assent.NewClient(os.Getenv("ASSENT_URL"), assent.Config{}))
		client.OnePhase = onePhase == 1
		for range must(strconv.Atoi(os.Args[1])) {
			var r [16]byte
			must(rand.Read(r[:]))
			id := fmt.Sprintf("%x-%x-%x-%x-%x", r[:4], r[4:6], r[6:8], r[8:10], r[10:])
			statement, start := "INSERT INTO transfer VALUES ('"+id+"')", time.Now()
			must(client.Atomic(context.Background(), databases, func(ctx context.Context, b *assent.Block) error {
				return errors.Join(ledger.exec(ctx, b, statement), shop.exec(ctx, b, statement))
			}))
			fmt.Printf("%s\t%d\t%s\t%.1f\n", way, onePhase, id, time.Since(start).Seconds()*1000)
		}
		client.Close()
	}
}

func main() {
	must(0, os.Setenv("PGSSLMODE", "disable"))
	config := must(pgxpool.ParseConfig(os.Getenv("LEDGER_URL")))
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	ledger := stdlib.GetConnector(*config.ConnConfig,
		stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false }))
	login := mysql.NewConfig()
	login.Addr = net.JoinHostPort(os.Getenv("SHOP_HOST"), os.Getenv("SHOP_PORT"))
	login.User, login.Passwd, login.DBName = os.Getenv("SHOP_USER"), os.Getenv("SHOP_PASSWORD"), os.Getenv("SHOP_DATABASE")
	login.MultiStatements = true
	shop := assent.SingleStatements(must(mysql.NewConnector(login)))

	measure("database/sql with pgx", plain("ledger", ledger), plain("shop", shop))
	measure("database/sql with lib/pq", plain("ledger", must(pq.NewConnector(os.Getenv("LEDGER_URL")))), plain("shop", shop))
	assentpgx.Guard(config.ConnConfig)
	measure("pgx", native(must(pgxpool.NewWithConfig(context.Background(), config))), plain("shop", shop))
	for _, way := range []string{"GORM", "sqlx", "ent"} {
		measure(way, library(way, "postgres", ledger), library(way, "mysql", shop))
	}
}
