package royalties;

import java.math.BigDecimal;
import java.util.Map;
import leasehold.spring.RowLeasedException;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.http.ResponseEntity;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

@RestController
class ContractController {
    private final Contracts contracts;
    private final JdbcTemplate jdbc;

    ContractController(Contracts contracts, JdbcTemplate jdbc) {
        this.contracts = contracts;
        this.jdbc = jdbc;
    }

    /** During a settlement this answers 409, or with {@code park} 202: the edit is applied when the run ends. */
    @PutMapping("/contracts/{id}")
    ResponseEntity<Map<String, Object>> edit(
            @PathVariable long id, @RequestParam BigDecimal rate, @RequestParam(defaultValue = "false") boolean park) {
        if (rate.signum() < 0 || rate.compareTo(BigDecimal.valueOf(100)) > 0 || rate.scale() > 2) {
            throw new ResponseStatusException(HttpStatus.BAD_REQUEST, "rate must be 0 to 100, with at most 2 decimals");
        }
        Contract contract = contracts.findById(id).orElseThrow(() -> new ResponseStatusException(HttpStatus.NOT_FOUND));
        BigDecimal old = contract.rate;
        contract.rate = rate;
        try {
            return ResponseEntity.ok(Map.of("rate", contracts.save(contract).rate));
        } catch (RowLeasedException leased) {
            if (!park) {
                throw leased;
            }
            String edit = jdbc.queryForObject(
                    "SELECT lease.ask_edit(?, jsonb_build_object('rate', ?), jsonb_build_object('rate', ?))",
                    String.class, "contract/" + id, rate.toPlainString(), old.toPlainString());
            return ResponseEntity.accepted().body(Map.of("edit", edit));
        }
    }

    @ExceptionHandler
    ProblemDetail conflict(RowLeasedException leased) {
        var problem = ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT, "A run is using this contract.");
        problem.setProperty("run", leased.run());
        problem.setProperty("until", leased.until());
        return problem;
    }
}
