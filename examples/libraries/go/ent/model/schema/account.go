// Package schema describes the table from which ent generates its client.
package schema

import (
	"entgo.io/ent"
	"entgo.io/ent/dialect/entsql"
	"entgo.io/ent/schema"
	"entgo.io/ent/schema/field"
)

// Account is a row of the table account.
type Account struct{ ent.Schema }

func (Account) Fields() []ent.Field {
	return []ent.Field{field.String("id").StorageKey("name").MaxLen(40), field.Int64("balance")}
}

func (Account) Annotations() []schema.Annotation { return []schema.Annotation{entsql.Table("account")} }
