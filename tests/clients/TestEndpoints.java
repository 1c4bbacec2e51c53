package royalties;

import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import leasehold.spring.Leased;
import leasehold.spring.RowLeasedException;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** Added to the example application, to call the guide's bean and to edit through JdbcTemplate. */
@RestController
@EnableScheduling
class TestEndpoints {
    @Autowired Billing billing;
    @Autowired JdbcTemplate jdbc;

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
