import static org.springframework.transaction.TransactionDefinition.PROPAGATION_NOT_SUPPORTED;

import jakarta.persistence.EntityManager;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Runs a SpringProgram, and records everything that it can observe. */
final class SpringRun {
    /** The steps are spread over the data sources. The entity manager may be null. */
    record Target(PlatformTransactionManager manager, List<DataSource> sources, EntityManager entities) {
    }

    private final Target target;
    private final String prefix = Bank.newId().substring(0, 23) + "-";
    private final List<String> trace = new ArrayList<>();

    private SpringRun(Target target) {
        this.target = target;
    }

    /** The last entries are the state of the thread and the rows. */
    static List<String> trace(Target target, SpringProgram.Step program) {
        SpringRun run = new SpringRun(target);
        try {
            run.run(program, null);
        } catch (RuntimeException e) {
            run.trace.add("the program throws");
        }
        run.trace.add("still bound: " + TransactionSynchronizationManager.getResourceMap());
        run.trace.add("rows: " + run.rows());
        return run.trace;
    }

    private List<Integer> rows() {
        return target.sources.stream().flatMap(source -> new JdbcTemplate(source)
                .queryForList("SELECT id FROM note WHERE id LIKE ?", String.class, prefix + "%").stream())
                .map(id -> Integer.valueOf(id.substring(prefix.length()))).sorted().toList();
    }

    private String insert(SpringProgram.Step step) {
        return "INSERT INTO note VALUES ('" + prefix + step.number() + "')";
    }

    private void run(SpringProgram.Step step, TransactionStatus status) {
        DataSource source = target.sources.get(step.number() % target.sources.size());
        JdbcTemplate jdbc = new JdbcTemplate(source);
        boolean inTransaction = TransactionSynchronizationManager.isActualTransactionActive();
        switch (step.kind()) {
            case WRITE -> jdbc.update(insert(step));
            case READ -> trace.add(step.number() + " reads " + rows());
            case THROW -> throw new ArithmeticException();
            case SQL_ERROR -> jdbc.update("INSERT INTO note VALUES (NULL)");
            case COMMIT_ERROR -> new JdbcTemplate(target.sources.get(0)).update("INSERT INTO late_error VALUES (1)");
            case ROLLBACK_ONLY -> status.setRollbackOnly();
            case PERSIST -> target.entities.persist(SpringApp.Note.of(prefix + step.number()));
            case BLOCK, READ_ONLY_BLOCK -> block(step, target.manager);
            case LIBRARY_BLOCK -> block(step, new JdbcTransactionManager(source));
            case HOOK -> TransactionSynchronizationManager.registerSynchronization(new Hook(step, status));
            case SAVEPOINT -> savepoint(step, status);
            // Inside the transaction, Assent would refuse its commit.
            case OWN_CONNECTION -> SpringApp.in(
                    target.entities == null ? new JdbcTransactionManager(source) : target.manager,
                    PROPAGATION_NOT_SUPPORTED, false, () -> ownConnection(step, source));
            case DRIVER_BEGIN, DRIVER_SAVEPOINT -> jdbc.execute((ConnectionCallback<Object>) connection -> {
                trace.add(step.number() + " has auto-commit " + connection.getAutoCommit());
                if (inTransaction) {
                    driverCalls(step, connection);
                }
                return null;
            });
            default -> throw new AssertionError(step);
        }
    }

    /** The flag says whether the caller catches the block's exception. */
    private void block(SpringProgram.Step step, PlatformTransactionManager manager) {
        TransactionTemplate template = new TransactionTemplate(manager);
        template.setPropagationBehavior(step.choice());
        template.setReadOnly(step.kind() == SpringProgram.Kind.READ_ONLY_BLOCK);
        try {
            template.executeWithoutResult(status -> {
                step.body().forEach(each -> run(each, status));
                trace.add(step.number() + " ends: new " + status.isNewTransaction() + ", marked "
                        + status.isRollbackOnly());
            });
            trace.add(step.number() + " returns");
        } catch (RuntimeException e) {
            trace.add(step.number() + " throws " + e.getClass().getSimpleName());
            if (!step.flag()) {
                throw e;
            }
        }
    }

    private void savepoint(SpringProgram.Step step, TransactionStatus status) {
        Object savepoint = status.createSavepoint();
        step.body().forEach(each -> run(each, status));
        if (step.flag()) {
            status.rollbackToSavepoint(savepoint);
        }
        status.releaseSavepoint(savepoint);
    }

    private void driverCalls(SpringProgram.Step step, Connection connection) throws SQLException {
        if (step.kind() == SpringProgram.Kind.DRIVER_BEGIN) {
            connection.setAutoCommit(false);
        }
        Savepoint savepoint = connection.setSavepoint();
        try (Statement statement = connection.createStatement()) {
            statement.execute(insert(step));
        }
        if (step.flag()) {
            connection.rollback(savepoint);
        }
    }

    private void ownConnection(SpringProgram.Step step, DataSource source) {
        try (Connection connection = source.getConnection()) {
            boolean autoCommit = step.choice() == 0;
            if (autoCommit || connection.getAutoCommit()) {
                connection.setAutoCommit(autoCommit);
            }
            try (Statement statement = connection.createStatement()) {
                statement.execute(insert(step));
            }
            if (!autoCommit && step.flag()) {
                connection.commit();
            } else if (!autoCommit) {
                connection.rollback();
            }
        } catch (SQLException e) {
            throw new IllegalArgumentException(e);
        }
    }

    private final class Hook implements TransactionSynchronization {
        private final SpringProgram.Step step;
        private final TransactionStatus status;

        Hook(SpringProgram.Step step, TransactionStatus status) {
            this.step = step;
            this.status = status;
        }

        private void at(SpringProgram.Phase phase, Object argument) {
            trace.add(step.number() + " " + phase + " " + argument);
            if (phase.ordinal() == step.choice()) {
                step.body().forEach(each -> run(each, status));
            }
        }

        @Override
        public void suspend() {
            trace.add(step.number() + " is suspended");
        }

        @Override
        public void resume() {
            trace.add(step.number() + " is resumed");
        }

        @Override
        public void beforeCommit(boolean readOnly) {
            at(SpringProgram.Phase.BEFORE_COMMIT, readOnly);
        }

        @Override
        public void beforeCompletion() {
            at(SpringProgram.Phase.BEFORE_COMPLETION, "");
        }

        @Override
        public void afterCommit() {
            at(SpringProgram.Phase.AFTER_COMMIT, "");
        }

        @Override
        public void afterCompletion(int outcome) {
            at(SpringProgram.Phase.AFTER_COMPLETION, outcome);
        }
    }
}
