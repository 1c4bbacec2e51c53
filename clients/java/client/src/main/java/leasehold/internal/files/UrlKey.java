package leasehold.internal.files;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import leasehold.internal.text.Messages;

/** The key function for columns that hold URLs. The rules are in tests/clients/rules/urls.txt. */
public final class UrlKey implements UnaryOperator<String> {
    private record Parts(String host, String path) {}

    private static final Pattern URL = Pattern.compile("(?:(?:[a-zA-Z][a-zA-Z0-9+.-]*:)?//([^/?#]*))?([^?#]*)");

    /** The base with the longest path comes first, and so wins. */
    private final List<Parts> bases = new ArrayList<>();

    public UrlKey(List<String> given) {
        for (String url : given) {
            Parts base = partsOf(url);
            String path = base.path.replaceAll("/+$", "") + "/";
            if (!path.startsWith("/")) {
                throw new IllegalArgumentException(Messages.URL_BASE_INVALID.of(String.join(", ", given)));
            }
            bases.add(new Parts(base.host, path));
        }
        bases.sort(Comparator.comparing(base -> -base.path.length()));
    }

    @Override
    public String apply(String value) {
        Parts url = partsOf(value);
        if (url.host.isEmpty() && !url.path.startsWith("/")) {
            return value;
        }
        for (Parts base : bases) {
            boolean isSameHost = url.host.isEmpty() || base.host.isEmpty() || base.host.equals(url.host);
            if (isSameHost && url.path.startsWith(base.path)) {
                String key = url.path.substring(base.path.length());
                return key.isEmpty() ? null : key;
            }
        }
        return null;
    }

    private static Parts partsOf(String url) {
        MatchResult found = URL.matcher(url.strip()).results().findFirst().orElseThrow();
        return new Parts(Objects.toString(found.group(1), "").toLowerCase(Locale.ROOT),
                Encodings.fromUrl(found.group(2)));
    }
}
