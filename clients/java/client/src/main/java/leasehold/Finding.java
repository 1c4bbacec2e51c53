package leasehold;

import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.annotation.Nullable;

/**
 * A line of {@link Deleter#report} or {@link Deleter#restore}. As a string, its fields are separated by tabs.
 *
 * @param subject a key, or a column
 * @param size in bytes, or null
 */
public record Finding(String type, String subject, @Nullable Long size, String detail) {
    private static final Pattern HIDDEN = Pattern.compile("[\\\\\\p{Cc}]");

    @Override
    public String toString() {
        return Stream.of(type, subject, Objects.toString(size, ""), detail)
                .map(text -> HIDDEN.matcher(text).replaceAll(one -> "\\\\u%04x".formatted((int) one.group().charAt(0))))
                .collect(Collectors.joining("\t"));
    }
}
