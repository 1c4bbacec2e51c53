package leasehold.spring;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import javax.sql.DataSource;
import leasehold.PeriodResult;
import org.springframework.security.core.Authentication;
import org.springframework.util.Assert;

/**
 * A bean that makes the starter serve the approval page of a sealed job, at {@code /approvals/JOB}.
 *
 * <p>The page needs Spring MVC, Spring Security, and a {@link #role} or an {@link #authority}. Otherwise the
 * application does not start. A process without a web server serves nothing, but can call {@link #isApproved}.
 */
public final class ApprovalPage {
    final String job;
    String authority;
    String readerAuthority;
    int approvals = 1;
    Function<Authentication, String> approverName;
    String path;
    String currency = "";
    String table = "approval";
    String kind;
    DataSource database;
    Function<List<String>, Map<?, String>> payeeNames = payees -> Map.of();
    volatile ApprovalTable store;

    /** The argument is the name of the job that has the seal. */
    public ApprovalPage(String job) {
        Assert.hasText(job, "an ApprovalPage needs the name of its job");
        this.job = job;
        path = "/approvals/" + job;
    }

    /** Admits the users with this role, such as APPROVER, which stands for the authority ROLE_APPROVER. */
    public ApprovalPage role(String role) {
        return authority(authorityOf(role));
    }

    /** Admits the users with this authority, in place of a role. */
    public ApprovalPage authority(String name) {
        Assert.hasText(name, "the authority of an ApprovalPage must not be empty");
        Assert.state(authority == null, "an ApprovalPage takes only one role or authority");
        authority = name;
        return this;
    }

    /** Lets the users with this role only read and download. */
    public ApprovalPage readerRole(String role) {
        return readerAuthority(authorityOf(role));
    }

    /** Lets the users with this authority only read and download. */
    public ApprovalPage readerAuthority(String name) {
        Assert.hasText(name, "the reader's authority of an ApprovalPage must not be empty");
        Assert.state(readerAuthority == null, "an ApprovalPage takes only one role or authority for readers");
        readerAuthority = name;
        return this;
    }

    /** Says how many people must approve a seal. The default is 1. */
    public ApprovalPage approvals(int count) {
        Assert.isTrue(count >= 1, "an ApprovalPage needs at least one approval");
        approvals = count;
        return this;
    }

    /** Gives the name that is recorded for an approver. It is required if the principal is an object of your own. */
    public ApprovalPage approverName(Function<Authentication, String> findName) {
        approverName = Objects.requireNonNull(findName);
        return this;
    }

    /** Names the ISO 4217 code of the amounts, if the seal names no currency. */
    public ApprovalPage currency(String code) {
        currency = Objects.requireNonNull(code);
        return this;
    }

    /** Shows names. The function gets at most 500 payees, and returns the name of each that has one, by its id. */
    public ApprovalPage payeeNames(Function<List<String>, Map<?, String>> findNames) {
        payeeNames = Objects.requireNonNull(findNames);
        return this;
    }

    /** Serves the page at another path, such as {@code /admin/payouts}. */
    public ApprovalPage path(String other) {
        Assert.isTrue(other.matches("/[^*?{}]*"), "invalid path " + other + ": begin with a slash, and use no pattern");
        path = other;
        return this;
    }

    /**
     * Names your table of approvals, in the job's database. The default is {@code approval}. It needs the columns
     * {@code seal}, a text of 64 characters, and {@code approver}. Other columns need defaults.
     */
    public ApprovalPage table(String name) {
        Assert.isTrue(name.matches("(?U)\\w+(\\.\\w+)?"), "invalid table " + name + ": write TABLE or SCHEMA.TABLE");
        table = name;
        return this;
    }

    /** Names the job's kind. The default is that of its {@link LeasedJob}, or else settlement. */
    public ApprovalPage kind(String name) {
        kind = Objects.requireNonNull(name);
        return this;
    }

    /** Names the job's database. The default is that of its {@link LeasedJob}, or else the client's. */
    public ApprovalPage database(DataSource source) {
        database = Objects.requireNonNull(source);
        return this;
    }

    /** Tells whether the period's present seal is approved. Pass this method to the release. */
    public boolean isApproved(PeriodResult result) {
        Assert.state(store != null, "an ApprovalPage must be a bean of an application that has started");
        return store.isApproved(result.seal());
    }

    private static String authorityOf(String role) {
        Assert.hasText(role, "the role of an ApprovalPage must not be empty");
        return role.startsWith("ROLE_") ? role : "ROLE_" + role;
    }
}
