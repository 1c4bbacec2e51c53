package leasehold.internal.files;

import java.util.function.Consumer;
import leasehold.Finding;
import leasehold.internal.text.Messages;

/** Shortens the report for a person. Derived files need no action, and thousands of them would bury the other lines. */
public final class ShortReport implements Consumer<Finding> {
    private static final int DERIVED_LINES = 10;

    private final Consumer<Finding> out;
    private final String optionForAll;
    private long derived;

    public ShortReport(Consumer<Finding> out, String optionForAll) {
        this.out = out;
        this.optionForAll = optionForAll;
    }

    @Override
    public void accept(Finding finding) {
        boolean isDerived = finding.type().equals("derived");
        if (isDerived) {
            derived++;
        }
        if (!isDerived || derived <= DERIVED_LINES) {
            out.accept(finding);
        } else if (derived == DERIVED_LINES + 1) {
            out.accept(new Finding("omitted", "derived", null, Messages.DERIVED_OMITTED.of(optionForAll)));
        }
    }
}
