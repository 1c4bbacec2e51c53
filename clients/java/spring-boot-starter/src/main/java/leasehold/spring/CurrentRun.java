package leasehold.spring;

import leasehold.Run;

/** The run of the {@link Leased} method that this thread is in. */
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
