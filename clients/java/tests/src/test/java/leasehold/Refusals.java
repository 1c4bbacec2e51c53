package leasehold;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Optional;
import org.junit.jupiter.api.function.Executable;

/** Assertions about what a client refuses or reports. */
final class Refusals {
    private Refusals() {}

    static void assertContains(String words, Object text) {
        assertTrue(String.valueOf(text).contains(words), () -> "no '" + words + "' in: " + text);
    }

    static void assertRefused(String words, Executable call) {
        assertContains(words, assertThrows(RuntimeException.class, call).getMessage());
    }

    static void assertFinding(String code, String words, Executable call) {
        LeaseException refusal = assertThrows(LeaseException.class, call);
        assertContains(words, refusal.getMessage());
        assertEquals(Optional.of(code), refusal.finding());
    }
}
