package leasehold;

import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import leasehold.annotation.Nullable;

/**
 * What a job has recorded of a finished period.
 *
 * @param seal store it with an approval; null if the job declares no seal
 * @param doubts why the amounts may be wrong, also if an operator has dismissed that; and why they cannot be released
 * @param accepted the changes that operators accepted halfway
 */
public record PeriodResult(String period, @Nullable String seal, int version, Map<String, Long> rows,
        Map<String, BigDecimal> totals, List<String> doubts, List<Accepted> accepted) {
    public record Accepted(String actor, String change) {}
}
