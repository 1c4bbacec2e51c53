package royalties;

import java.math.BigDecimal;
import java.util.Map;
import leasehold.spring.RowLeasedException;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

@RestController
class ContractController {
    private final Contracts contracts;

    ContractController(Contracts contracts) {
        this.contracts = contracts;
    }

    @PutMapping("/contracts/{type}/{id}")
    void setRate(@PathVariable String type, @PathVariable long id, @RequestParam BigDecimal rate) {
        require(rate.signum() >= 0 && rate.compareTo(BigDecimal.valueOf(100)) <= 0 && rate.scale() <= 2,
                HttpStatus.BAD_REQUEST, "rate must be 0 to 100, with at most 2 decimals");
        require(contracts.setRate(type, id, rate), HttpStatus.NOT_FOUND, "no such contract");
    }

    @PutMapping("/contracts/{type}/{id}/shares")
    void setShares(@PathVariable String type, @PathVariable long id, @RequestBody Map<String, BigDecimal> shares) {
        require(shares.values().stream().allMatch(ratio -> ratio != null && ratio.signum() > 0 && ratio.scale() <= 4)
                && shares.values().stream().reduce(BigDecimal.ZERO, BigDecimal::add).compareTo(BigDecimal.ONE) == 0,
                HttpStatus.BAD_REQUEST, "ratios must be positive, have at most 4 decimals and add up to 1");
        require(contracts.setShares(type, id, shares), HttpStatus.NOT_FOUND, "no such contract");
    }

    @ExceptionHandler
    ProblemDetail conflict(RowLeasedException leased) {
        var problem = ProblemDetail.forStatusAndDetail(HttpStatus.CONFLICT, "A settlement is using this contract.");
        problem.setProperty("run", leased.run());
        problem.setProperty("holder", leased.holder());
        problem.setProperty("until", leased.until());
        return problem;
    }

    private static void require(boolean condition, HttpStatus otherwise, String reason) {
        if (!condition) {
            throw new ResponseStatusException(otherwise, reason);
        }
    }
}
