package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import leasehold.ReleasePreview;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.StoredJson;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Compares a sealed period with the notes that leasectl has left after a restore. contradictions.txt has the rules. */
record RestoreDoubts(Connection connection, JobStore period, Plan plan) {
    /** A period without dates may have been due this long before its release. */
    private static final Duration UNDATED_AGE = Duration.ofDays(35);

    /** The time of which nothing is known. It begins at that many seconds since 1970. */
    record Gap(long since, String until) {}

    List<Reason> find(ReleasedTables tables) throws SQLException {
        List<Reason> doubts = new ArrayList<>();
        JsonNode former = readNote(period.run().replaceFirst("/", "/~lost/"));
        if (former.has("seal") && !former.path("seal").asText().equals(plan.seal())) {
            Reason doubt = Messages.RESTORE_DIFFERS.reason(describeTotal(), former.path("former").asText());
            doubts.add(tables.canRead(connection) ? doubt.append(describeDifferences(tables)) : doubt);
        }
        Gap gap = readGap();
        if (gap != null && hasUnreleasedPayment(new ReleasedPeriod(connection, period, tables))) {
            doubts.add(Messages.MAY_BE_PAID.reason(gap.until()));
        }
        return doubts;
    }

    /** Returns the gap if the period was due by its end, and otherwise null. */
    Gap readGap() throws SQLException {
        JsonNode note = readNote("~lost");
        String until = note.path("until").textValue();
        boolean wasDue = until != null && !end().isAfter(Instant.parse(until));
        return wasDue ? new Gap(note.path("since").asLong(), until) : null;
    }

    /** The recovery has left the released transfers undecided. It knew none that a lost release or redo has added. */
    private boolean hasUnreleasedPayment(ReleasedPeriod released) throws SQLException {
        String releasedSeal = released.readSeal();
        if (releasedSeal == null || releasedSeal.equals(plan.seal())) {
            return releasedSeal == null;
        }
        Map<String, BigDecimal> before = released.readAmounts();
        return readPayable().stream().anyMatch(due -> new BigDecimal(due.amount()).signum() > 0
                && before.getOrDefault(due.payee(), BigDecimal.ZERO).signum() <= 0);
    }

    private List<Due> readPayable() throws SQLException {
        List<Due> list = Due.readAll(connection, plan.sealedRows(connection, period).amounts());
        return list.stream().filter(due -> due.findFault() == null).toList();
    }

    private JsonNode readNote(String name) throws SQLException {
        return StoredJson.positionOf(period.table().read(connection, name).get("lost"));
    }

    private Instant end() {
        ZonedDateTime end = plan.span(period.periodName()).end();
        return end != null ? end.toInstant() : Instant.now().minus(UNDATED_AGE);
    }

    /** The recovery has brought back the record of each payment, so these payees show which writes are missing. */
    private String describeDifferences(ReleasedTables tables) throws SQLException {
        var released = new ReleasedPeriod(connection, period, tables);
        ReleasePreview preview = TransferBalance.previewOf(released.readBalances(plan, readPayable()));
        String text = "";
        if (!preview.overpaid().isEmpty()) {
            text += Messages.PAYS_LESS.of(RedoDoubts.describe(preview.overpaid()));
        }
        if (!preview.underpaid().isEmpty()) {
            text += Messages.PAYS_MORE.of(RedoDoubts.describe(preview.underpaid()));
        }
        return text;
    }

    private String describeTotal() throws SQLException {
        Map<String, BigDecimal> totals = new TreeMap<>();
        for (Due due : readPayable()) {
            String currency = Objects.toString(TransferNames.currencyOf(due.payee(), plan), "");
            totals.merge(currency, new BigDecimal(due.amount()), BigDecimal::add);
        }
        List<String> described = new ArrayList<>();
        totals.forEach((currency, total) -> described.add(
                TransferNames.describeAmount(total.toPlainString(), plan.hasCurrency() ? currency : null)));
        return described.isEmpty() ? "0" : String.join(", ", described);
    }
}
