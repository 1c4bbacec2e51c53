package leasehold.internal.money;

import java.util.Locale;

/** Written by tools/findings/generate.py from findings/transfers.toml. Do not edit. */
public enum TransferState {
    UNDECIDED(Bank.MAYBE),
    RETURNED(Bank.NO),
    REFUSED(Bank.NO),
    FAILED(Bank.MAYBE),
    WAITING(Bank.MAYBE),
    HELD(Bank.NO),
    WITHHELD(Bank.NO),
    DROPPED(Bank.MAYBE),
    SENT(Bank.YES),
    DISPUTED(Bank.MAYBE),
    UNSENT(Bank.NO),
    BEGUN(Bank.MAYBE),
    DENIED(Bank.NO),
    CONFIRMED(Bank.YES);

    /** Whether the bank has the money. */
    public enum Bank { NO, MAYBE, YES }

    public enum Verdict { SENT, NOT_SENT, PAID_ELSEWHERE, NEW_ACCOUNT, RETURNED }

    public final Bank bank;

    TransferState(Bank bank) {
        this.bank = bank;
    }

    /** As tables and messages have it. */
    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
