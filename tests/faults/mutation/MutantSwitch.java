package mutation;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Says which mutant is on. The engines call it wherever a mutant would take another branch than they do. */
public final class MutantSwitch {
    static final int NONE = -1;
    /** The mutants that would have changed the course of the present test. */
    static final Set<Integer> REACHED = ConcurrentHashMap.newKeySet();
    static volatile int current = NONE;

    private MutantSwitch() {}

    public static boolean isOn(int mutant) {
        if (current == NONE) {
            REACHED.add(mutant);
        }
        return mutant == current;
    }
}
