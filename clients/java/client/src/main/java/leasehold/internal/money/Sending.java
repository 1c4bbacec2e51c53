package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import leasehold.BankUnavailableException;
import leasehold.Item;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.Sender;
import leasehold.Transfer;
import leasehold.TransferRefusedException;
import leasehold.internal.basis.Digests;
import leasehold.internal.job.History;
import leasehold.internal.job.JobHooks;
import leasehold.internal.job.Plan;
import leasehold.internal.job.Row;
import leasehold.internal.job.State;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** One attempt at a transfer, as tests/clients/rules/transfers.txt decides. */
public final class Sending {
    /** Under one key, with an unknown result. With the delays, that takes an hour and a half. */
    private static final int SENDS_MAX = 25;
    private static final long DELAY_MAX_S = 300;
    private static final long WAIT_S = 10;
    private static final Map<String, String> REASONS = Map.of("refused", Say.TRANSFER_REFUSED.of(),
            "undecided", Say.TRANSFER_UNDECIDED.of(),
            "differs", Say.TRANSFER_DIFFERS.of(),
            "withheld", Say.TRANSFER_WITHHELD.of());
    private static final String NEGATIVE = "its amount is negative";

    /** With a delay, the item is put off. Otherwise it is dead if there is a reason, and finished if there is none. */
    public record End(String code, String reason, long delayS) {}

    private final Item item;
    /** That of the sealed period. */
    private final History history;
    private final JobHooks backend;
    private final TransferTables tables;
    private final Sender.BankCall send;
    /** Null if the bank has no lookup. */
    private final Sender.BankCall find;
    private final Sender.Recorder recorder;
    private final String period;
    private final String payee;
    /** As the database has it, or null. */
    private TransferTables.Row stored;
    private TransferTables.Row row;
    /** Null if the period is closed, or is being redone and has not been released again. */
    private BigDecimal due;
    /** Whether the bank may have had it before this attempt. */
    private boolean wasOpen;
    private End end;

    public Sending(Item item, History history, TransferTables tables, Sender.BankCall send, Sender.BankCall find,
            Sender.Recorder recorder) {
        this.tables = tables;
        this.item = item;
        this.history = history;
        backend = history.backend();
        this.send = send;
        this.find = find;
        this.recorder = recorder;
        period = item.name().split("/", 4)[2];
        payee = item.name().split("/", 4)[3];
    }

    public End run() {
        try {
            history.transact(item, open -> begin(open.connection()));
            if (end == null && row.is("begun")) {
                askBank();
            }
            if (end == null && row.is("confirmed")) {
                record();
            }
            if (end == null && row.is("sent") && differs()) {
                commit(row.in("sent", row.amount() + " was sent, and " + due.toPlainString() + " is due"));
                return new End("differs", REASONS.get("differs"), 0);
            }
            return end != null ? end : row.is("sent") ? new End(null, null, 0)
                    : new End(row.state(), REASONS.get(row.state()), 0);
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (RuntimeException error) { // its own statements, which carry nothing of the user's
            return new End(null, "its record cannot be used: " + error.toString().lines().findFirst().orElse(""),
                    WAIT_S);
        }
    }

    /** Takes the record over, unless there is nothing to send. */
    private void begin(Connection connection) throws SQLException {
        List<String> name = List.of(item.name());
        boolean isInOutbox = !backend.outboxTable().lockSent(connection, item.kind(), name).isEmpty();
        Row sealed = history.table().readPeriods(connection, List.of(history.run())).get(history.run());
        String seal = sealed != null && sealed.is(State.Whole.FINISHED) ? Plan.of(sealed).seal() : null;
        String amount = seal == null ? null : tables.due(connection, history.run(), seal, payee);
        due = amount == null ? null : new BigDecimal(amount);
        stored = tables.read(connection, history.run(), payee);
        row = Objects.requireNonNullElse(stored, new TransferTables.Row("unsent", "0", 0, 0, 0, 0, null, null, 0));
        if (!isInOutbox && !row.is("confirmed")) { // which needs no bank
            end = new End(null, Say.TRANSFER_NOT_FROM_OUTBOX.of(), 0);
            return;
        }
        if (row.fence() > item.fence()) {
            throw new LeaseLostException(item + " has a successor", null);
        }
        wasOpen = row.is("begun", "undecided");
        if (!wasOpen && !row.is("sent", "confirmed") && (due == null || due.signum() == 0)) {
            end = due != null ? new End("nothing_due", null, 0) : new End("withheld", REASONS.get("withheld"), 0);
            return;
        }
        backend.outboxTable().beginWork(connection, item.kind(), name); // which makes the commit durable
        write(connection, open(amount).of(item.fence(), item.generation()));
    }

    private TransferTables.Row open(String amount) {
        if (wasOpen || row.is("sent", "confirmed")) {
            return row.in(!wasOpen ? row.state() : find != null ? "begun" : "undecided", row.detail());
        }
        TransferTables.Row next = row.with(amount, null);
        if (due.signum() < 0) {
            return next.in("refused", NEGATIVE);
        }
        if (row.is("refused") && row.generation() != item.generation() && !row.amount().startsWith("-")) {
            return next; // no operator's retry, and the payee may have been paid by other means
        }
        boolean needsKey = row.is("refused", "denied"); // a bank would replay its stored answer
        return (needsKey ? next.counted(row.keyNumber() + 1, 0, 0) : next).in("begun", row.detail());
    }

    private void askBank() {
        boolean isSending = false;
        try {
            String receipt = find == null ? null : receiptOf(find.call(transfer()));
            if (receipt == null && wasOpen && (due == null || differs() || row.sends() >= SENDS_MAX)) {
                commit(row.in("undecided", row.detail()));
                return;
            }
            // A restore marks each transfer as begun, also one that was refused for this.
            if (receipt == null && new BigDecimal(row.amount()).signum() <= 0) {
                commit(row.in("refused", NEGATIVE));
                return;
            }
            if (receipt == null) {
                item.check();
                isSending = true;
                receipt = receiptOf(send.call(transfer()));
            }
            row = row.with(row.amount(), receipt).in("confirmed", row.detail());
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (Exception error) {
            boolean isUnknown = isSending && !(error instanceof BankUnavailableException);
            if (isSending && error instanceof TransferRefusedException) {
                commit(row.in("refused", detailOf(error)));
            } else {
                fail(isUnknown || wasOpen ? "begun" : "unsent", isUnknown ? 1 : 0, isSending ? "send" : "find", error);
            }
        }
    }

    private void record() {
        TransferTables.Row before = stored;
        TransferTables.Row confirmed = row;
        try {
            history.transact(item, open -> {
                write(open.connection(), confirmed.in("sent", null));
                recorder.record(open.connection(), transfer(), confirmed.receipt());
                open.flush();
            });
        } catch (LeaseLostException lost) {
            throw lost;
        } catch (RuntimeException error) {
            stored = before;
            row = confirmed;
            fail("confirmed", 0, "record", error);
        }
    }

    /** The error's text may have an account number, so only the application's database gets it. */
    private void fail(String state, int sends, String function, Exception error) {
        long delayS = Math.min(1L << Math.min(row.failures(), 30), DELAY_MAX_S);
        commit(row.counted(row.keyNumber(), row.sends() + sends, row.failures() + 1).in(state, detailOf(error)));
        String place = error.getStackTrace().length == 0 ? "" : " at " + error.getStackTrace()[0];
        end = new End(null, function + " raised " + error.getClass().getSimpleName() + place + "; its record has the "
                + "message", delayS);
        if (error instanceof InterruptedException) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean differs() {
        return due != null && due.compareTo(new BigDecimal(row.amount())) != 0;
    }

    /** The key has the form of a random UUID, which some banks require. */
    private Transfer transfer() {
        String hex = Digests.hash(row.keyNumber() + " " + item.name());
        String key = String.join("-", hex.substring(0, 8), hex.substring(8, 12), "4" + hex.substring(13, 16),
                "89ab".charAt(Character.digit(hex.charAt(16), 16) % 4) + hex.substring(17, 20), hex.substring(20, 32));
        return new Transfer(item.name(), period, payee, new BigDecimal(row.amount()), key);
    }

    private void commit(TransferTables.Row next) {
        history.transact(item, open -> write(open.connection(), next));
    }

    private void write(Connection connection, TransferTables.Row next) throws SQLException {
        if (!tables.write(connection, history.run(), payee, stored, next)) {
            throw new LeaseException("another has changed the record of " + item.name());
        }
        stored = next;
        row = next;
    }

    /** An empty one may stand for a failure. */
    private static String receiptOf(String returned) {
        if (returned != null && returned.isEmpty()) {
            throw new IllegalArgumentException("a receipt is a text that is not empty, or null");
        }
        return returned == null ? null : Wire.reason(returned, 500);
    }

    private static String detailOf(Exception error) {
        return Wire.reason(error.getClass().getSimpleName() + ": " + error.getMessage(), 1000);
    }
}
