package leasehold.internal.job.chunks;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class VisitedPositionsTest {
    @Test
    void aCycleAfterMorePositionsThanAreRememberedIsFound() {
        var visited = new VisitedPositions();
        for (int position = 0; position < 120_000; position++) {
            visited.add("straight " + position);
        }
        assertFalse(visited.contains("round 0"));

        int chunks = 0;
        while (chunks < 120_000 && !visited.contains("round " + chunks % 3)) {
            visited.add("round " + chunks % 3);
            chunks++;
        }
        assertTrue(chunks < 120_000);
    }
}
