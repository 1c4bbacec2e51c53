package shop;

import java.io.PrintWriter;
import java.util.stream.Stream;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs the named JUnit classes or CLASS#METHOD, and prints a line for each test and the stack of each failure. A class
 * without a package is in this one.
 */
public final class Launch {
    public static void main(String[] classes) {
        var selected = Stream.of(classes).map(name -> select(name.contains(".") ? name : "shop." + name)).toList();
        var request = LauncherDiscoveryRequestBuilder.request().selectors(selected).build();
        LauncherFactory.create().execute(request, new TestExecutionListener() {
            @Override
            public void executionFinished(TestIdentifier test, TestExecutionResult result) {
                if (test.isTest() || result.getThrowable().isPresent()) {
                    System.out.println("junit " + result.getStatus() + " " + test.getDisplayName());
                }
                result.getThrowable().ifPresent(error -> error.printStackTrace(new PrintWriter(System.out, true)));
            }
        });
        System.exit(0);
    }

    private static DiscoverySelector select(String name) {
        String[] parts = name.split("#");
        Class<?> type = DiscoverySelectors.selectClass(parts[0]).getJavaClass();
        return parts.length == 1 ? DiscoverySelectors.selectClass(type) : DiscoverySelectors.selectMethod(type,
                Stream.of(type.getDeclaredMethods()).filter(one -> one.getName().equals(parts[1])).findAny()
                        .orElseThrow());
    }
}
