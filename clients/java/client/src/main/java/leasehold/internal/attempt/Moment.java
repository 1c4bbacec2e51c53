package leasehold.internal.attempt;

import java.util.List;
import java.util.Set;

/** When a run's pin and watched queries are checked, and how, as tests/clients/rules/checks.txt decides. */
public enum Moment {
    BEGIN, TRANSACTION, STATEMENT, FINISH;

    public enum Fact {
        /** The transaction is PostgreSQL's, above READ COMMITTED. There a first verify fails after a renewal. */
        SNAPSHOT,
        WROTE,
        READ_ONLY,
        /** The commit leaves the watched queries to a later one. */
        DEFERRED,
        /** The run ended inside a transaction, so the checks of that commit came after all of the work. */
        ENCLOSED,
        /** The statement may end its connection's transaction, so another connection must hold the verdict. */
        COMMITS_ITSELF
    }

    public enum Check { WATCH, VERIFY, COMPARE, CLOSE }

    /** Other transactions are not verified at their beginning, so that a paused holder does not freeze the rows. */
    public List<Check> checks(Set<Fact> facts) {
        if (this == FINISH) {
            return facts.contains(Fact.ENCLOSED) ? List.of(Check.CLOSE) : List.of(Check.WATCH, Check.CLOSE);
        }
        if (facts.contains(Fact.READ_ONLY) || this == BEGIN && !facts.contains(Fact.SNAPSHOT)) {
            return List.of();
        }
        if (this == BEGIN || !facts.contains(Fact.WROTE)) {
            return List.of(Check.VERIFY);
        }
        return facts.contains(Fact.DEFERRED) ? List.of(Check.COMPARE) : List.of(Check.WATCH, Check.COMPARE);
    }
}
