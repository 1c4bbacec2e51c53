package leasehold.internal.job.store;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import leasehold.internal.job.output.TableUsage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PartNoteTest {
    @ParameterizedTest
    @CsvSource({"0, false", "1, true"})
    void aPartWithoutANoteMayHaveWrittenIfItHasCommitted(int commits, boolean wrote) {
        assertEquals(wrote, PartNote.of(JobRow.of(1, commits, RowState.Part.WORKING)).wrote());
    }

    @Test
    void aMergeKeepsWhatEitherNoteSaysAndAddsNothing() {
        var full = new PartNote(true, Map.of("payout.period", 3L), TableUsage.NONE, 2, true);
        assertEquals(full, full.merge(PartNote.EMPTY));
        assertEquals(full, PartNote.EMPTY.merge(full));
        assertEquals(PartNote.EMPTY, PartNote.EMPTY.merge(PartNote.EMPTY));
    }
}
