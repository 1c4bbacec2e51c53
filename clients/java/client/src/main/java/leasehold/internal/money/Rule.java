package leasehold.internal.money;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A rule of the approval page. clients/approval/page.toml explains it. */
public record Rule(String name, String when, String text) {
    static final Pattern HOLE = Pattern.compile("\\{(\\w+)}");

    static boolean holds(String condition, Set<String> facts) {
        return Stream.of(condition.split(" ")).filter(word -> !word.isEmpty())
                .allMatch(word -> word.startsWith("!") ? !facts.contains(word.substring(1)) : facts.contains(word));
    }

    static List<Rule> select(List<Rule> rules, Set<String> facts) {
        return rules.stream().filter(rule -> holds(rule.when, facts)).toList();
    }

    static String fill(String template, Map<String, String> words) {
        return HOLE.matcher(template).replaceAll(hole -> Matcher.quoteReplacement(words.get(hole.group(1))));
    }
}
