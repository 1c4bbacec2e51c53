package leasehold.internal.files;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import leasehold.internal.text.Say;

/** The key function for columns that hold URLs. The rules are in tests/clients/rules/urls.txt. */
public final class UrlKey implements UnaryOperator<String> {
    private record Parts(String host, String path) {}

    private static final Pattern URL = Pattern.compile("(?:(?:[a-zA-Z][a-zA-Z0-9+.-]*:)?//([^/?#]*))?([^?#]*)");

    private final List<Parts> bases;

    public UrlKey(List<String> all) {
        bases = all.stream().map(UrlKey::partsOf).map(one -> new Parts(one.host, one.path.replaceAll("/+$", "") + "/"))
                .sorted(Comparator.comparing(one -> -one.path.length())).toList();
        if (!bases.stream().allMatch(one -> one.path.startsWith("/"))) {
            throw new IllegalArgumentException(Say.URL_BASE_INVALID.of(String.join(", ", all)));
        }
    }

    @Override
    public String apply(String value) {
        Parts url = partsOf(value);
        if (url.host.isEmpty() && !url.path.startsWith("/")) {
            return value;
        }
        return bases.stream().filter(base -> url.path.startsWith(base.path))
                .filter(base -> url.host.isEmpty() || base.host.isEmpty() || base.host.equals(url.host)).findFirst()
                .map(base -> url.path.substring(base.path.length())).filter(key -> !key.isEmpty()).orElse(null);
    }

    private static Parts partsOf(String url) {
        MatchResult found = URL.matcher(url.strip()).results().findFirst().orElseThrow();
        return new Parts(Objects.toString(found.group(1), "").toLowerCase(Locale.ROOT),
                Encodings.fromUrl(found.group(2)));
    }
}
