package royalties;

import java.math.BigDecimal;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import leasehold.spring.Leased;
import leasehold.spring.LeasedJobListener;
import leasehold.spring.RowLeasedException;
import org.springframework.batch.core.Job;
import org.springframework.batch.core.JobExecutionException;
import org.springframework.batch.core.JobParametersBuilder;
import org.springframework.batch.core.launch.JobLauncher;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** Calls the guide's bean, and edits through JdbcTemplate. */
@RestController
@EnableScheduling
class TestEndpoints {
    @Autowired Billing billing;
    @Autowired JdbcTemplate jdbc;
    @Autowired Contracts contracts;
    @Autowired Work work;
    @Autowired JobLauncher launcher;
    @Autowired Job settlement;
    @Autowired LeasedJobListener listener;

    @Component
    static class Work {
        @Autowired Contracts contracts;

        @Leased(kind = "settlement", resources = "contract/1")
        @Transactional
        public void copyRateTo(Contract target) {
            target.rate = contracts.findById(1L).orElseThrow().rate;
        }

        @Scheduled(cron = Scheduled.CRON_DISABLED)
        @Leased(kind = "settlement", name = "report", resources = "contract/1")
        public void report() {}
    }

    @PostMapping("/cached")
    void cached(@RequestParam int rate) {
        contracts.findById(1L);
        jdbc.update("UPDATE contract SET rate = ? WHERE id = 1", rate);
        work.copyRateTo(contracts.findById(2L).orElseThrow());
    }

    @PostMapping("/unsaved")
    void unsaved(@RequestParam BigDecimal rate) {
        Contract contract = contracts.findById(2L).orElseThrow();
        contract.rate = rate;
        try {
            work.copyRateTo(contract);
        } finally {
            contracts.flush();
        }
    }

    @PostMapping("/report")
    void report() {
        work.report();
    }

    @PostMapping("/instance/{period}")
    List<String> launch(@PathVariable String period, @RequestParam boolean restart) throws JobExecutionException {
        listener.allowRestart(restart);
        return launcher.run(settlement, new JobParametersBuilder().addString("period", period).toJobParameters())
                .getAllFailureExceptions().stream().map(Throwable::toString).toList();
    }

    @PostMapping("/bill/{month}")
    void bill(@PathVariable String month, @RequestParam List<Long> ids) throws SQLException {
        billing.bill(month, ids);
    }

    @PostMapping("/nested")
    @Transactional
    void nested() throws SQLException {
        billing.bill("nested", List.of());
    }

    @PostMapping("/misspelled")
    @Leased(kind = "settlement", name = "bill-#{#mnoth}")
    void misspelled() {}

    @PostMapping("/jdbc")
    void edit() {
        jdbc.batchUpdate("UPDATE contract SET rate = 1 WHERE id = ?", List.<Object[]>of(new Object[] {7}));
    }

    @ExceptionHandler
    Map<String, String> describe(RuntimeException error) {
        String detail = error instanceof RowLeasedException row ? row.run() : error.getMessage();
        return Map.of(error.getClass().getSimpleName(), detail);
    }
}
