package leasehold.internal.text;

import java.util.Objects;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.LeaseException;

/**
 * Why something is refused or reported.
 *
 * @param text the explanation, without the code
 * @param code the code of the finding, or null if the catalogue has no finding for it
 */
public record Reason(String text, String code) {
    private static final int CAUSES_MAX = 20; // A chain of causes can be a circle.
    private static final Pattern ENDING = Pattern.compile(" \\[([a-z_]+)]\\z");

    public static Reason plain(String text) {
        return new Reason(text, null);
    }

    /** Reads what {@link #toString} has written, as in a stored plan. Only a code of the catalogue counts. */
    public static Reason parse(String written) {
        Matcher ending = ENDING.matcher(written);
        if (ending.find() && Messages.CODES.contains(ending.group(1))) {
            return new Reason(written.substring(0, ending.start()), ending.group(1));
        }
        return plain(written);
    }

    /** Returns the reason from which the exception was made. */
    public static Reason of(LeaseException error) {
        return error.finding().isPresent() ? parse(error.getMessage()) : plain(error.getMessage());
    }

    /** Quotes any error. The code at its end counts only if the error, or one that it wraps, has that finding. */
    public static Reason quote(Throwable error) {
        Reason quoted = parse(String.valueOf(error));
        boolean hasThatFinding = Stream.iterate(error, Objects::nonNull, Throwable::getCause)
                .limit(CAUSES_MAX)
                .flatMap(cause -> cause instanceof LeaseException refusal ? refusal.finding().stream() : Stream.empty())
                .anyMatch(code -> code.equals(quoted.code));
        return hasThatFinding ? quoted : plain(String.valueOf(error));
    }

    public Reason prepend(String beginning) {
        return new Reason(beginning + text, code);
    }

    public Reason append(String ending) {
        return new Reason(text + ending, code);
    }

    public LeaseException toException() {
        return toException(LeaseException::new);
    }

    public LeaseException toException(Throwable cause) {
        return toException(message -> new LeaseException(message, cause));
    }

    /** Makes an exception whose {@link LeaseException#finding} is this code. The constructor takes the message. */
    public <E extends LeaseException> E toException(Function<String, E> constructor) {
        E error = constructor.apply(toString());
        error.initFinding(this);
        return error;
    }

    /** Returns the form for people, for the coordinator and for a record: the text, and the code in brackets. */
    @Override
    public String toString() {
        return code == null ? text : text + " [" + code + "]";
    }
}
