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
import leasehold.Deleter;
import leasehold.Finding;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.internal.text.Say;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;

/**
 * The report, the restore or the erasure that {@code leasehold.files.command} asks for. It runs before the web server,
 * schedulers and workers have started, and then ends the process.
 */
record FileCommand(Environment properties) {
    private static final String PREFIX = "leasehold.files.";

    boolean isAsked() {
        return properties.containsProperty(PREFIX + "command");
    }

    String kind() {
        return properties.getProperty(PREFIX + "kind", "files");
    }

    /** An exit would wait for the context, whose start this interrupts. */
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

    private boolean run(Leasehold client, Deleter deleter, Duration delay) throws Exception {
        String command = properties.getRequiredProperty(PREFIX + "command");
        if (command.equals("report")) {
            String queue = properties.getProperty(PREFIX + "queue");
            boolean isWatched = isTerminal(2);
            boolean asks = isWatched && isTerminal(0) && properties.getProperty(PREFIX + "ask", Boolean.class, true);
            deleter.report(client, kind(), queue, delay, finding -> {
                System.out.println(finding);
                if (asks && queue != null && finding.type().equals("folder") && !isTerminal(1)) {
                    System.err.println(finding); // the question is about these
                }
            }, isWatched ? System.err::println : text -> { }, count -> !asks || ask(count));
            return true;
        }
        List<String> keys =
                Binder.get(properties).bind(PREFIX + "keys", Bindable.listOf(String.class)).orElse(List.of());
        List<Finding> findings = new ArrayList<>();
        if (command.equals("restore")) {
            findings.addAll(deleter.restore(client, kind(), keys));
            findings.forEach(System.out::println);
        } else if (command.equals("erase")) {
            String actor = properties.getProperty(PREFIX + "actor", "");
            String reason = properties.getProperty(PREFIX + "reason", "");
            if (keys.isEmpty() || actor.isBlank() || reason.isBlank()) {
                throw new LeaseException("erase needs %1$skeys, %1$sactor and %1$sreason".formatted(PREFIX));
            }
            for (String key : keys) {
                findings.add(deleter.erase(client, kind(), key, actor, reason));
                System.out.println(findings.get(findings.size() - 1));
            }
        } else {
            throw new LeaseException(PREFIX + "command must be report, restore or erase, not '" + command + "'");
        }
        return findings.stream().noneMatch(finding -> finding.type().equals("failed"));
    }

    private static boolean ask(long count) {
        System.out.flush();
        System.err.print(Say.QUEUE_QUESTION.of(count) + " ");
        try {
            String answer = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).readLine();
            return answer != null && answer.strip().matches("(?i)y(es)?");
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Java itself only tells whether both standard input and output are one. */
    private static boolean isTerminal(int descriptor) {
        try {
            return Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString()
                    .matches("/dev/(pts|tty).*");
        } catch (IOException notLinux) {
            return System.console() != null;
        }
    }
}
