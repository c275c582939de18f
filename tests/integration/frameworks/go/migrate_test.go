//go:build with_gorm || with_ent

package assenttest

import (
	"context"
	"testing"
)

// A block needs the journal. test_libraries.sh also checks that it is still the same table.
func TestMigration_creates_a_table_in_which_a_block_commits(t *testing.T) {
	withEachLibrary(t, func(t usage) {
		if t.migrate != nil {
			t.app.limit(0)
			t.is(t.exec(ctx, "DROP TABLE account"), nil)
			t.is(t.migrate(), nil)
			t.is(t.block(func(ctx context.Context) error { return t.create(ctx, t.id+"a") }), nil)
			t.stored("a")
		}
	})
}
