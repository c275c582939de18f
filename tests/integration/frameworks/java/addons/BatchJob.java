import java.util.ArrayList;
import java.util.List;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.configuration.support.MapJobRegistry;
import org.springframework.batch.core.job.Job;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.job.parameters.JobParameters;
import org.springframework.batch.core.launch.support.TaskExecutorJobOperator;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.repository.support.JdbcJobRepositoryFactoryBean;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.infrastructure.item.database.builder.JdbcCursorItemReaderBuilder;
import org.springframework.core.io.ClassPathResource;
import org.springframework.jdbc.datasource.init.ResourceDatabasePopulator;

/** Runs a job of Spring Batch that writes to two databases, and keeps its own tables in MariaDB with MySQL's schema. */
final class BatchJob {
    private BatchJob() {
    }

    static void run(SpringApp app) {
        SpringApp.check("Spring Batch resumes a failed job after its last committed chunk", id -> {
            JobRepository repository = repository(app);
            List<Integer> attempts = new ArrayList<>();
            Job job = new JobBuilder(id, repository).start(new StepBuilder("copy", repository)
                    .<Integer, Integer>chunk(2).transactionManager(app.manager())
                    .reader(new JdbcCursorItemReaderBuilder<Integer>().name("numbers").dataSource(app.source("dataSource"))
                            .sql("SELECT generate_series(1, 5)").rowMapper((row, number) -> row.getInt(1)).build())
                    .writer(chunk -> chunk.forEach(item -> {
                        app.write("dataSource", id + item);
                        app.write("shop", id + item);
                        attempts.add(item);
                        if (attempts.size() == 4) {
                            throw new ArithmeticException("the job's own error");
                        }
                    })).build()).build();
            TaskExecutorJobOperator operator = new TaskExecutorJobOperator();
            operator.setJobRepository(repository);
            operator.setJobRegistry(new MapJobRegistry());
            operator.afterPropertiesSet();
            Checks.equal(operator.start(job, new JobParameters()).getStatus(), BatchStatus.FAILED);
            Checks.equal(operator.start(job, new JobParameters()).getStatus(), BatchStatus.COMPLETED);
            Checks.equal(attempts, List.of(1, 2, 3, 4, 3, 4, 5));
            for (int item = 1; item <= 5; item++) {
                SpringApp.expect(id + item, "ledger", "shop");
            }
        });
    }

    private static JobRepository repository(SpringApp app) throws Exception {
        new ResourceDatabasePopulator(new ClassPathResource("org/springframework/batch/core/schema-drop-mysql.sql"),
                new ClassPathResource("org/springframework/batch/core/schema-mysql.sql")).execute(app.source("shop"));
        JdbcJobRepositoryFactoryBean factory = new JdbcJobRepositoryFactoryBean();
        factory.setDataSource(app.source("shop"));
        factory.setDatabaseType("MYSQL");
        factory.setTransactionManager(app.manager());
        factory.afterPropertiesSet();
        return factory.getObject();
    }
}
