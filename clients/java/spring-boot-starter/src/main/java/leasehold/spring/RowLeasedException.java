package leasehold.spring;

import java.sql.SQLException;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.annotation.Nullable;
import org.springframework.dao.ConcurrencyFailureException;

/** An edit met a row that a live run covers (SQLSTATE LE010). A detail is null if the database did not give it. */
public final class RowLeasedException extends ConcurrencyFailureException {
    private static final Pattern DETAIL = Pattern.compile("Type (?<type>[^,]+), id (?<id>.*); kind (?<kind>[^,]+), "
            + "run (?<run>.*), holder (?<holder>.*); fence \\d+; since [^;]+; (until (?<until>[-\\d:.T]+Z))?");

    // MySQL has no detail, and cuts the parts with "..." to fit 128 characters. MariaDB's driver adds the connection.
    private static final Pattern MYSQL = Pattern.compile("^(\\(conn=\\d+\\) )?(?<type>[^/]+)/(?<id>.*) is in use by "
            + "(?<kind>[^/]+)/(?<run>.*) \\((?<holder>.*)\\) until (?<until>[-\\d:.T]+Z)");

    private RowLeasedException(SQLException cause) {
        super(cause.getMessage(), cause);
    }

    /** Looks for LE010 among the causes of an exception that Spring has not translated. */
    public static Optional<RowLeasedException> find(@Nullable Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause)
                .filter(cause -> cause instanceof SQLException sql && "LE010".equals(sql.getSQLState()))
                .reduce((outer, inner) -> inner)
                .map(cause -> new RowLeasedException((SQLException) cause));
    }

    public @Nullable String resource() {
        return detail("type") == null ? null : detail("type") + "/" + detail("id");
    }

    public @Nullable String kind() {
        return detail("kind");
    }

    public @Nullable String run() {
        return detail("run");
    }

    public @Nullable String holder() {
        return detail("holder");
    }

    /** When the lease expires unless it is renewed. */
    public @Nullable Instant until() {
        return detail("until") == null ? null : Instant.parse(detail("until"));
    }

    private String detail(String group) {
        return List.of(DETAIL, MYSQL).stream().map(form -> form.matcher(getMessage())).filter(Matcher::find)
                .findFirst().map(matcher -> matcher.group(group)).orElse(null);
    }
}
