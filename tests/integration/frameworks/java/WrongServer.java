import assent.jta.AssentTransactionManager;
import jakarta.transaction.RollbackException;
import java.time.Duration;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Connects to a copy of shop in another MariaDB server, where no participant can end a branch. Argument: JDBC_URL */
final class WrongServer {
    private WrongServer() {
    }

    public static void main(String[] args) {
        DataSource copy = new DriverManagerDataSource(args[0]);
        for (boolean moves : new boolean[] {false, true}) {
            Checks.check("an aborted branch does not stay prepared in a copy of MariaDB that the pool "
                    + (moves ? "has moved to" : "has always used"), () -> {
                Bank bank = new Bank(Bank.CLIENT, Duration.ofSeconds(10));
                AssentTransactionManager manager = bank.manager;
                DelegatingDataSource pool = new DelegatingDataSource(Bank.POOLS.get("shop"));
                bank.sources.put("shop", manager.dataSource("shop", pool));
                if (moves) {
                    bank.begin();
                    manager.commit();
                }
                pool.setTargetDataSource(copy);
                String id = bank.begin();
                Checks.fails(RollbackException.class, "nothing is prepared", manager::commit);
                Checks.equal(new JdbcTemplate(copy).queryForList("XA RECOVER"), List.of());
                Bank.expect(id, false);
            });
        }
        System.exit(0);
    }
}
