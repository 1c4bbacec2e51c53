import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The consistent cut that everything is judged at. One snapshot of the database fixes the journal's head and the consumed offsets; the input
 * topics are read up to these offsets, the output topics up to ends that were fixed after everything up to `published` stood in them.
 */
final class Cut {
    private static final long DECIDING_US = 600_000_000; // more than any decision takes, from its look at the clock to its number

    record Partition(String topic, int number) {
        @Override
        public String toString() {
            return topic + "/" + number;
        }
    }

    record Kind(String kind, String mode, String covers, long keepFinalUs, long maxHeld, long cappedAfter,
                long rate, long budget, long budgetUs, long ratePerMinute) {}

    record Exception(String type, Set<String> ids, String login, long from, long until) {}

    String takenAt;
    long takenAtUs;
    String server;
    long head; // the journal's last number in the snapshot
    long published; // outputs are judged up to this number
    long first = Fact.LAST; // the oldest number that the journal still has
    long firstAt; // when that one was decided
    boolean isWhole; // nothing of the journal was dropped
    long dedupWindowUs;
    long lostUpto; // Kafka has lost the topics to which numbers up to this one were published
    boolean isRebuilding; // lease.state does not have every lease yet
    final Set<String> guarded = new HashSet<>(); // types whose stamps stand on users' tables
    final Map<Partition, Long> consumed = new HashMap<>();
    final Map<Partition, Long> afterNumbers = new HashMap<>(); // of an input partition: the journal's head when it was first taken
    final Map<Partition, Long> begins = new HashMap<>(); // of inputs and outputs
    final Map<Partition, Long> ends = new HashMap<>();
    final Map<Partition, Long> firstNumbers = new HashMap<>(); // of an output partition: its oldest record's
    final Map<Partition, Long> firstOrigins = new HashMap<>(); // of an input partition: the oldest offset that the journal names
    final Map<String, Integer> partitions = new HashMap<>(); // of an output topic
    final Map<String, Kind> kinds = new HashMap<>();
    final List<Exception> exceptions = new ArrayList<>();
    final List<long[]> lost = new ArrayList<>(); // numbers between these were given in a history that a jump left behind
    private final TreeMap<Long, Long> passedTwice = new TreeMap<>(); // times that the clock went through twice: from → to

    /** Whether the journal has what was decided at that time. */
    boolean reachesBackTo(long at) {
        return isWhole || at != Fact.NONE && at - firstAt > DECIDING_US;
    }

    /** The clock was set back, as two rows of one lease show. It may have gone further back than the later one tells: as much again counts as well. */
    void wentBack(long from, long to) {
        long begin = to - (from - to), end = from;
        for (Map.Entry<Long, Long> one = passedTwice.floorEntry(end); one != null && one.getValue() >= begin; one = passedTwice.floorEntry(end)) {
            begin = Math.min(begin, one.getKey());
            end = Math.max(end, one.getValue());
            passedTwice.remove(one.getKey());
        }
        passedTwice.put(begin, end);
    }

    /** Whether it cannot be told what came before that time, and what behind it. */
    boolean isAmbiguous(long at) {
        Map.Entry<Long, Long> one = passedTwice.floorEntry(at);
        return one != null && at <= one.getValue();
    }

    boolean isLost(long number) {
        for (long[] one : lost) {
            if (number > one[0] && number < one[1]) {
                return true;
            }
        }
        return false;
    }

    /**
     * Whether what was decided at that number came from an older topic of the same name, so that other messages stand at its offsets now. From the moment when
     * the old one is forgotten until the new one is taken, there is no partition.
     */
    boolean isOfOlderTopic(Partition place, long number) {
        return number <= afterNumbers.getOrDefault(place, Fact.LAST);
    }

    boolean isGone(Partition place, long offset) {
        return offset < begins.getOrDefault(place, 0L);
    }

    boolean isExcepted(String type, String id, String login, long at) {
        for (Exception one : exceptions) {
            if (one.type.equals(type) && one.login.equals(login) && at >= one.from && at <= one.until
                    && (one.ids == null || one.ids.contains(id))) {
                return true;
            }
        }
        return false;
    }
}
