package mutation;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Tries all mutants in one JVM, and prints a verdict for each. PIT itself would start a JVM for each class, and run all
 * tests in it before the first mutant.
 */
public final class MutantRunner {
    private static final int TESTS_PER_MUTANT =
            Integer.parseInt(System.getenv().getOrDefault("LEASE_TEST_TRIES", "40"));
    /** A test hangs if it takes this long, plus a multiple of its time without a mutant. */
    private static final long PATIENCE_MS = 5000;
    private static final long PATIENCE_FACTOR = 5;
    private static final long STOPPING_MS = 60_000;

    private record Test(String id, long ms, Set<Integer> reached) {}

    /** Notes what one run of JUnit has done. */
    private static final class Results implements TestExecutionListener {
        final List<Test> tests = new ArrayList<>();
        Throwable failure;
        boolean hasHung;
        private long startedAt;

        @Override
        public void executionStarted(TestIdentifier test) {
            MutantSwitch.REACHED.clear();
            startedAt = System.nanoTime();
        }

        @Override
        public void executionFinished(TestIdentifier test, TestExecutionResult result) {
            if (result.getStatus() == TestExecutionResult.Status.FAILED) {
                failure = result.getThrowable().orElseThrow();
            } else if (test.isTest()) {
                long ms = (System.nanoTime() - startedAt) / 1_000_000;
                tests.add(new Test(test.getUniqueId(), ms, Set.copyOf(MutantSwitch.REACHED)));
            }
        }

        void requirePassed() {
            if (failure != null || hasHung || tests.isEmpty()) {
                throw new IllegalStateException("the tests do not pass without a mutant", failure);
            }
        }
    }

    private final Launcher launcher = LauncherFactory.openSession().getLauncher();
    private final List<Mutant> mutants;
    /** For each mutant, the tests whose course it changes. */
    private final List<List<Test>> testsByMutant = new ArrayList<>();
    /** For each test's id, how many other tests had passed with the mutants that it noticed. */
    private final Map<String, Integer> missesBefore = new HashMap<>();

    private MutantRunner(List<Mutant> mutants) {
        this.mutants = mutants;
    }

    /** The arguments are the list of mutants, the first folder of the class path, and the test classes. */
    public static void main(String[] arguments) throws Exception {
        List<Mutant> mutants = Mutant.readAll(Path.of(arguments[0]));
        Mutant.writeClasses(mutants, Path.of(arguments[1]));
        var runner = new MutantRunner(mutants);
        runner.findTests(Stream.of(arguments).skip(2).map(DiscoverySelectors::selectClass).toList());
        for (Mutant mutant : mutants) {
            System.out.println("mutant " + mutant.number() + " " + runner.tryMutant(mutant));
        }
        Runtime.getRuntime().halt(0); // A mutant may have left a shutdown hook that waits.
    }

    private void findTests(List<? extends DiscoverySelector> classes) {
        var results = new Results();
        execute(classes, results);
        results.requirePassed();
        for (Mutant mutant : mutants) {
            testsByMutant.add(results.tests.stream().filter(test -> test.reached.contains(mutant.number())).toList());
        }
    }

    private String tryMutant(Mutant mutant) throws InterruptedException {
        List<Test> tests = chooseOrder(mutant);
        if (tests.isEmpty()) {
            return "uncovered";
        }
        for (Test test : tests.stream().limit(TESTS_PER_MUTANT).toList()) {
            Results results = run(test, mutant.number());
            if (results.failure != null || results.hasHung) {
                // This shows that neither a busy machine nor what an earlier mutant has left behind is the cause.
                run(test, MutantSwitch.NONE).requirePassed();
                missesBefore.merge(test.id, tests.indexOf(test), Integer::sum);
                return (results.hasHung ? "hung " : "killed ") + test.id;
            }
        }
        return tests.size() > TESTS_PER_MUTANT ? "undecided" : "survived";
    }

    /**
     * The most promising tests resemble each other, so every second one is drawn from the rest. Among those, the tests
     * that have noticed what others missed come first, and the many rows of the rule tables last.
     */
    private List<Test> chooseOrder(Mutant mutant) {
        List<Test> promising = mostPromisingFirst(mutant);
        List<Test> shuffled = new ArrayList<>(promising);
        Collections.shuffle(shuffled, new Random(0));
        shuffled.sort(Comparator.comparing(test -> test.id.contains("[dynamic-test:")));
        shuffled.sort(Comparator.comparing(test -> -missesBefore.getOrDefault(test.id, 0)));
        Set<Test> order = new LinkedHashSet<>();
        for (int index = 0; index < promising.size(); index++) {
            order.add(promising.get(index));
            order.add(shuffled.get(index));
        }
        return List.copyOf(order);
    }

    private List<Test> mostPromisingFirst(Mutant mutant) {
        record Rated(Test test, double promise) {}
        return testsByMutant.get(mutant.number()).stream()
                .map(test -> new Rated(test, promiseOf(test, mutant)))
                .sorted(Comparator.comparingDouble(Rated::promise).reversed())
                .map(Rated::test)
                .toList();
    }

    /** A test is probably about the mutant's code if it takes branches nearby that few other tests take. */
    private double promiseOf(Test test, Mutant mutant) {
        double promise = 0;
        for (int other : test.reached) {
            int distance = 1 + Math.abs(other - mutant.number());
            promise += 1.0 / distance / testsByMutant.get(other).size();
        }
        return promise;
    }

    /** Each run has a thread of its own, so that it inherits no open transaction and can be interrupted. */
    private Results run(Test test, int mutant) throws InterruptedException {
        var results = new Results();
        var thread = new Thread(() -> execute(List.of(DiscoverySelectors.selectUniqueId(test.id)), results));
        thread.setDaemon(true);
        thread.setUncaughtExceptionHandler((same, error) -> results.failure = error);
        MutantSwitch.current = mutant;
        thread.start();
        thread.join(PATIENCE_MS + PATIENCE_FACTOR * test.ms);
        if (thread.isAlive()) {
            results.hasHung = true;
            stop(thread, test);
        }
        return results;
    }

    /** Without its mutant, an endless loop ends by itself. A wait needs the interrupt. */
    private static void stop(Thread thread, Test test) throws InterruptedException {
        MutantSwitch.current = MutantSwitch.NONE;
        thread.interrupt();
        thread.join(STOPPING_MS);
        if (thread.isAlive()) {
            throw new IllegalStateException("cannot stop " + test.id + " at " + List.of(thread.getStackTrace()));
        }
    }

    private void execute(List<? extends DiscoverySelector> tests, Results results) {
        launcher.execute(LauncherDiscoveryRequestBuilder.request().selectors(tests).build(), results);
    }
}
