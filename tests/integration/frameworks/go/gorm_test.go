//go:build with_gorm

package assenttest

import (
	"context"
	"database/sql"

	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

type gormAccount struct {
	Name    string `gorm:"primaryKey;size:40"`
	Balance int64
}

func (gormAccount) TableName() string { return "account" }

func init() {
	for kind, prepares := range map[string]bool{"gorm": false, "gorm+cache": true} {
		libraries[kind] = func(db *sql.DB, dialect string) library {
			dialector := mysql.New(mysql.Config{Conn: db})
			if dialect == "postgres" {
				dialector = postgres.New(postgres.Config{Conn: db})
			}
			return gormLibrary(must(gorm.Open(dialector, &gorm.Config{PrepareStmt: prepares, Logger: logger.Discard})))
		}
	}
}

func gormLibrary(db *gorm.DB) library {
	return library{
		exec: func(ctx context.Context, statement string) error { return db.WithContext(ctx).Exec(statement).Error },
		create: func(ctx context.Context, name string) error {
			return db.WithContext(ctx).Create(&gormAccount{Name: name}).Error
		},
		balance: func(ctx context.Context, name string) (int64, error) {
			row := gormAccount{Name: name}
			err := db.WithContext(ctx).Take(&row).Error
			return row.Balance, err
		},
		transaction: func(ctx context.Context, work func(library) error) error {
			return db.WithContext(ctx).Transaction(func(tx *gorm.DB) error { return work(gormLibrary(tx)) })
		},
		migrate: func() error { return db.AutoMigrate(&gormAccount{}) },
	}
}
