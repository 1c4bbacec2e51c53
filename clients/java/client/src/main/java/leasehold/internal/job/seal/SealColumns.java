package leasehold.internal.job.seal;

import java.util.List;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.text.Messages;

/**
 * What a job's seal covers. Each value but the table is a column or SQL, as the job has declared it.
 *
 * @param table the table of the output that has the columns, without a schema and in lower case
 * @param also further columns that must not change after the finish
 * @param currency null if the seal names none
 */
public record SealColumns(String table, String payee, String amount, List<String> also, String currency) {
    /** Checks a job's declaration. The columns are the payee, the amount, and any others. */
    public static SealColumns of(List<String> output, List<String> columns, String currency) {
        if (output.isEmpty()) {
            throw new IllegalArgumentException(Messages.SEAL_WITHOUT_OUTPUT.of());
        }
        String payee = columns.get(0);
        String amount = columns.get(1);
        boolean hasBlankCurrency = currency != null && currency.isBlank();
        if (columns.stream().anyMatch(String::isBlank) || payee.equals(amount) || hasBlankCurrency) {
            throw new IllegalArgumentException(Messages.SEAL_INVALID.of());
        }
        String table = OutputEntry.tableIn(output, payee + " " + amount);
        return new SealColumns(table, payee, amount, columns.subList(2, columns.size()), currency);
    }
}
