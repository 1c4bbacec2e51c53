package leasehold.spring;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import leasehold.Deleter;
import leasehold.Finding;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.internal.files.ShortReport;
import leasehold.internal.text.Messages;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/**
 * The report, restore, erasure or claim that {@code leasehold.files.command} asks for. It runs before the web server,
 * schedulers and workers have started, and then ends the process.
 */
record FileCommand(Environment properties) {
    private static final String PREFIX = "leasehold.files.";
    private static final int STDIN = 0;
    private static final int STDOUT = 1;
    private static final int STDERR = 2;

    boolean isAsked() {
        return properties.containsProperty(PREFIX + "command");
    }

    String kind() {
        return properties.getProperty(PREFIX + "kind", "files");
    }

    /** Halts the process, because a normal exit would wait for Spring's context, which is still starting. */
    void runAndHalt(Leasehold client, Deleter deleter, Duration delay) {
        int status = 1;
        try {
            status = run(client, deleter, delay) ? 0 : 1;
        } catch (LeaseException | IllegalArgumentException refusal) {
            System.err.println(refusal.getMessage());
        } catch (Exception error) {
            error.printStackTrace();
        }
        System.out.flush();
        Runtime.getRuntime().halt(status);
    }

    /** Returns whether the command has succeeded for every file. */
    private boolean run(Leasehold client, Deleter deleter, Duration delay) throws Exception {
        String command = properties.getRequiredProperty(PREFIX + "command");
        if (command.equals("report")) {
            report(client, deleter, delay);
            return true;
        }
        if (command.equals("claim")) {
            deleter.claimStore(client, kind(), properties.getProperty(PREFIX + "share", Boolean.class, false));
            System.out.println(Messages.STORE_CLAIMED.of());
            return true;
        }
        List<Finding> findings = switch (command) {
            case "restore" -> restore(client, deleter);
            case "erase" -> erase(client, deleter);
            default -> throw new LeaseException(
                    PREFIX + "command must be report, restore, erase or claim, not '" + command + "'");
        };
        return findings.stream().noneMatch(finding -> finding.type().equals("failed"));
    }

    private void report(Leasehold client, Deleter deleter, Duration delay) throws Exception {
        String queue = properties.getProperty(PREFIX + "queue");
        boolean isWatched = isTerminal(STDERR);
        boolean asks = isWatched && isTerminal(STDIN) && properties.getProperty(PREFIX + "ask", Boolean.class, true);
        boolean repeatsFolders = asks && queue != null && !isTerminal(STDOUT);
        Consumer<Finding> print = finding -> {
            System.out.println(finding);
            if (repeatsFolders && finding.type().equals("folder")) {
                System.err.println(finding); // The operator needs these lines for the question.
            }
        };
        if (!properties.getProperty(PREFIX + "all", Boolean.class, false)) {
            print = new ShortReport(print, "--" + PREFIX + "all=true");
        }
        Consumer<String> progress = isWatched ? System.err::println : text -> { };
        LongPredicate confirm = count -> !asks || ask(count);
        deleter.report(client, kind(), queue, delay, print, progress, confirm);
    }

    private List<Finding> restore(Leasehold client, Deleter deleter) throws Exception {
        List<Finding> findings = deleter.restore(client, kind(), keys());
        findings.forEach(System.out::println);
        return findings;
    }

    private List<Finding> erase(Leasehold client, Deleter deleter) throws Exception {
        String actor = properties.getProperty(PREFIX + "actor", "");
        String reason = properties.getProperty(PREFIX + "reason", "");
        if (keys().isEmpty() || actor.isBlank() || reason.isBlank()) {
            throw new LeaseException("erase needs %1$skeys, %1$sactor and %1$sreason".formatted(PREFIX));
        }
        List<Finding> findings = new ArrayList<>();
        for (String key : keys()) {
            Finding finding = deleter.erase(client, kind(), key, actor, reason);
            System.out.println(finding);
            findings.add(finding);
        }
        return findings;
    }

    private List<String> keys() {
        return Binder.get(properties).bind(PREFIX + "keys", Bindable.listOf(String.class)).orElse(List.of());
    }

    private static boolean ask(long count) {
        System.out.flush();
        System.err.print(Messages.QUEUE_QUESTION.of(count) + " ");
        try {
            String answer = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
            return answer != null && answer.strip().matches("(?i)y(es)?");
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Java itself only tells whether both standard input and output are terminals. */
    private static boolean isTerminal(int descriptor) {
        try {
            return Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString()
                    .matches("/dev/(pts|tty).*");
        } catch (IOException notLinux) {
            return System.console() != null;
        }
    }
}
