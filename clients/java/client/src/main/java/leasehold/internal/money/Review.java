package leasehold.internal.money;

import static leasehold.internal.money.SealedPeriods.note;

import java.io.IOException;
import java.io.Writer;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import leasehold.internal.basis.Digests;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Link;
import leasehold.internal.money.PageTables.Table;
import leasehold.internal.money.PageTables.Totals;
import leasehold.internal.text.Messages;

/**
 * One period on the approval page: its state, what its reader sees, and what an approver may do. It serves one request.
 * clients/approval/page.toml has the rules. All texts are plain, so a page must escape them.
 */
public final class Review {
    /**
     * Who reads the page, and how.
     *
     * @param currency applies if the seal names none, and may be empty
     * @param payee one that the reader seeks, or ""
     */
    public record Request(String user, String currency, Function<List<String>, Map<?, String>> names, String payee) {}

    /**
     * What the page shows.
     *
     * @param reasons the doubts and warnings in an operator's words
     * @param total empty if the amounts cannot be shown
     * @param accounts the digest of the changed accounts that are shown, which an approval must bring back
     */
    public record View(Rule state, List<Rule> notes, List<Rule> actions, List<String> reasons, String total,
            String payments, List<Table> tables, String accounts) {}

    public final SealedPeriods periods;
    public final String period;
    /** It is empty unless the period has a list. */
    public final String seal;
    /** The period that the release must send first, or null. */
    public final String earlier;
    private final Request request;
    private final JobStore store;
    private final BookTables books;
    private final Plan plan;
    private final Set<String> facts;
    private final Figures figures;
    private final List<String> approvers;
    private final Map<String, String> words = new HashMap<>();
    private final PageTables tables;

    public Review(SealedPeriods periods, String period, Request request) {
        this.periods = periods;
        this.period = period;
        this.request = request;
        store = periods.job.ofPeriod(period);
        books = store.hooks().bookTables();
        plan = periods.planOf(period);
        facts = periods.factsOf(period);
        seal = facts.contains("sealed") ? plan.seal() : "";
        earlier = facts.contains("open") ? periods.findBlocker(period) : null;
        figures = new Figures(periods, period, request.currency, request.payee);
        approvers = seal.isEmpty() ? List.of() : store.query(this::readApprovers);
        words.put("job", periods.job.run());
        words.put("period", period);
        words.put("earlier", earlier);
        words.put("previous", figures.previous);
        words.put("needed", Integer.toString(periods.approvals.needed()));
        words.put("approvers", String.join(" and ", approvers));
        tables = new PageTables(request.currency, request.names, words);
        if (periods.names().contains(period)) {
            store.transactUnleased(this::addFacts);
            note(facts, "recorded", periods.hasTransferTables && !figures.read("any_record", facts).isEmpty());
        }
    }

    public View describe() {
        var totals = new Totals(seal.isEmpty() ? List.of() : figures.read("totals", facts));
        facts.addAll(totals.facts);
        words.put("made", PageTables.formatCount(totals.made));
        words.put("count", PageTables.formatCount(totals.count));
        if (!seal.isEmpty()) {
            addPrevious();
            selectTables().forEach(rule -> figures.read(rule.query(), facts));
            compare(); // This comes last, so that it also finds an edit that was made during the reading.
        }
        List<Table> shown = new ArrayList<>();
        selectTables().forEach(rule -> shown.add(tables.ofRows(rule, figures.read(rule.query(), facts))));
        shown.removeIf(table -> table.rows().isEmpty());
        List<Rule> notes = new ArrayList<>(say(PageRules.NOTES));
        boolean isListed = facts.contains("listed");
        if (isListed && !facts.contains("search")) {
            addTotals(shown, totals);
        } else if (isListed && shown.isEmpty()) {
            notes.add(new Rule("not_found", "", Messages.PAGE_NO_PAYEE.of(request.payee)));
        }
        return new View(say(PageRules.STATES).get(0), notes, say(PageRules.ACTIONS), listReasons(),
                isListed ? tables.formatSums(totals) : "", PageTables.formatCount(totals.dueCount), shown,
                isListed ? digestAccounts() : "");
    }

    /** Returns false if the amounts differ from the seal. The file must then be discarded. */
    public boolean writeCsv(Writer file) throws IOException {
        tables.writeCsv(file, store.run(), reader -> figures.stream("download", facts, reader));
        return facts.contains("released") || figures.matchesSeal(period);
    }

    /** Returns false unless the period is as the approver has seen it. */
    public boolean approve(String accounts) {
        if (facts.contains("own_approval") || facts.contains("approved")) {
            return true;
        }
        addPrevious();
        compare();
        return may("approve") && accounts.equals(digestAccounts()) && store.query(this::storeApproval);
    }

    /** Returns false if the release has been faster. */
    public boolean withdraw() {
        return may("withdraw") && store.query(this::deleteApprovals);
    }

    private boolean storeApproval(Connection connection) throws SQLException {
        books.require(connection);
        ApprovalRow row = new ApprovalRow(connection, store);
        if (!row.countDecision(connection, seal) || !readApprovers(connection).equals(approvers)) {
            return false;
        }
        periods.approvals.add(connection, seal, request.user);
        List<String> all = new ArrayList<>(approvers);
        all.add(request.user);
        boolean isComplete = all.size() >= periods.approvals.needed();
        row.writeIncomplete(connection, isComplete ? "" : seal);
        if (isComplete) {
            new ApprovalRegistration(connection, store, periods.tables).record(seal, String.join(" and ", all));
            books.statements().delete(connection, ApprovalRow.runOf(store));
            books.statements().insertEarned(connection, ApprovalRow.runOf(store), figures.listOf(connection, period));
        }
        return true;
    }

    private boolean deleteApprovals(Connection connection) throws SQLException {
        books.require(connection);
        ApprovalRow row = new ApprovalRow(connection, store);
        if (!row.countDecision(connection, seal)) {
            return false;
        }
        periods.approvals.delete(connection, seal);
        row.writeIncomplete(connection, "");
        if (books.accounts().deleteApproval(connection, store.run(), seal)) {
            books.statements().delete(connection, ApprovalRow.runOf(store));
        }
        return true;
    }

    private List<String> readApprovers(Connection connection) {
        return periods.approvals.readApprovers(connection, seal);
    }

    private void addFacts(Connection connection) throws SQLException {
        boolean hasBooks = books.exist(connection);
        String former = hasBooks ? books.accounts().findOtherApprover(connection, store.run(), seal) : null;
        String obstacle = new ApprovalRow(connection, store).readObstacle(plan);
        boolean isHeld = plan.late().holdsRelease() || Messages.RELEASE_OUTDATED.code().equals(obstacle);
        boolean isDoubted =
                obstacle == null ? !plan.doubts().isEmpty() : obstacle.equals(Messages.RELEASE_IN_DOUBT.code());
        words.put("former", former);
        note(facts, "signed", !approvers.isEmpty());
        note(facts, "own_approval", approvers.contains(request.user));
        note(facts, "was_approved", former != null);
        note(facts, "kept", hasBooks && books.statements().exists(connection, ApprovalRow.runOf(store)));
        note(facts, "behind", earlier != null);
        note(facts, "late", !plan.late().unanswered().isEmpty());
        note(facts, "held", facts.contains("open") && isHeld);
        note(facts, "doubted", facts.contains("open") && isDoubted);
        note(facts, "has_decisions", periods.hasDecisions);
        note(facts, "listed", !seal.isEmpty());
        note(facts, "search", !request.payee.isEmpty());
    }

    private void addPrevious() {
        if (periods.factsOf(figures.previous).contains("released")) {
            facts.addAll(List.of("previous", "previous_released"));
        } else if (!figures.previous.isEmpty()) {
            facts.add(Boolean.TRUE.equals(tryToMatch(figures.previous)) ? "previous" : "previous_unknown");
        }
    }

    private void compare() {
        if (facts.contains("released")) {
            Boolean matches = tryToMatch(period);
            note(facts, "uncompared", matches == null);
            note(facts, "edited", Boolean.FALSE.equals(matches));
        } else if (!figures.matchesSeal(period)) {
            facts.remove("listed");
            facts.add("edited");
        }
    }

    /** Returns null after an error. A column that was renamed since must hide no payment, and not the next period. */
    private Boolean tryToMatch(String name) {
        try {
            return figures.matchesSeal(name);
        } catch (RuntimeException error) {
            Link.LOG.warn("cannot read the payouts of {}/{}: {}", periods.job.run(), name, error.toString());
            return null;
        }
    }

    private boolean may(String action) {
        return Rule.select(PageRules.ACTIONS, facts).stream().anyMatch(rule -> rule.name().equals(action));
    }

    private List<Rule> say(List<Rule> rules) {
        return Rule.select(rules, facts).stream()
                .map(rule -> new Rule(rule.name(), rule.when(), Rule.fill(rule.text(), words))).toList();
    }

    private List<TableRule> selectTables() {
        return PageRules.TABLES.stream().filter(rule -> Rule.holds(rule.when(), facts)).toList();
    }

    private void addTotals(List<Table> shown, Totals totals) {
        List<List<String>> previous = facts.contains("previous") ? figures.read("previous_totals", facts) : List.of();
        shown.add(0, tables.ofTotals(totals, previous));
        shown.add(tables.ofOwnTotals(plan.totals()));
        shown.removeIf(table -> table.rows().isEmpty());
    }

    private String digestAccounts() {
        boolean areShown = Rule.holds("open accounts !approved", facts);
        List<List<String>> rows = areShown ? figures.read("accounts", facts) : List.of();
        return rows.isEmpty() ? "" : Digests.hash(rows.toString());
    }

    private List<String> listReasons() {
        List<String> reasons = new ArrayList<>();
        if (facts.contains("doubted")) {
            plan.doubts().forEach(doubt -> reasons.add(doubt.toString()));
        }
        if (!facts.contains("unfinished")) {
            reasons.addAll(SealedLists.warningsOf(periods.job, plan));
        }
        return reasons;
    }
}
