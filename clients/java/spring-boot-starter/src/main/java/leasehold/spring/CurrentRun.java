package leasehold.spring;

import leasehold.Run;
import org.jspecify.annotations.NullMarked;

/** The run of the {@link Leased} method that this thread is in. */
@NullMarked
public final class CurrentRun {
    static final ThreadLocal<Run> RUN = new ThreadLocal<>();

    private CurrentRun() {}

    public static Run get() {
        Run run = RUN.get();
        if (run == null) {
            throw new IllegalStateException("this thread is not in a @Leased method called from another bean");
        }
        return run;
    }
}
