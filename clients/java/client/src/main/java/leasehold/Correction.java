package leasehold;

import java.math.BigDecimal;
import java.util.Objects;
import leasehold.annotation.Nullable;

/**
 * An amount that {@link Books#correct} adds to what a payee earns. Make one with {@link #of}.
 *
 * @param amount in the seal's units, so it is net of a tax that the seal deducts; a negative one is deducted
 * @param key names the correction among those of its payee, so that a repetition books nothing
 */
public record Correction(String payee, BigDecimal amount, String key, String reason, String author,
        @Nullable String currency, @Nullable String correctedPeriod, boolean isFinal) {
    public Correction {
        Objects.requireNonNull(payee, "payee");
        Objects.requireNonNull(amount, "amount");
        Objects.requireNonNull(key, "key");
        Objects.requireNonNull(reason, "reason");
        Objects.requireNonNull(author, "author");
    }

    public static Correction of(String payee, BigDecimal amount, String key, String reason, String author) {
        return new Correction(payee, amount, key, reason, author, null, null, false);
    }

    public static Correction of(long payee, BigDecimal amount, String key, String reason, String author) {
        return of(Long.toString(payee), amount, key, reason, author);
    }

    /** Names the amount's currency, which is needed if the seal has one. */
    public Correction currency(String code) {
        return new Correction(payee, amount, key, reason, author, code, correctedPeriod, isFinal);
    }

    /**
     * Names a finished period whose redo would compute this amount itself, as after a late sale. That redo then leaves
     * the amount out.
     */
    public Correction corrects(String period) {
        return new Correction(payee, amount, key, reason, author, currency, period, isFinal);
    }

    /** Makes the next period pay the payee's balance even below the minimum. */
    public Correction asFinal() {
        return new Correction(payee, amount, key, reason, author, currency, correctedPeriod, true);
    }
}
