package leasehold.internal.job.store;

/** The column {@code state} of leasehold_job. Other releases and leasectl read the stored values. */
public interface RowState {
    String stored();

    /** That of the row in which a calendar job keeps what concerns all of its periods. */
    RowState CALENDAR = () -> "calendar";

    public enum Period implements RowState {
        WORKING("working"),
        /** Its output cannot be continued, even if the basis is changed back. */
        MUST_START_OVER("mixed"),
        /** All work is committed and checked, but the coordinator may not know. */
        COMPLETE("complete"),
        FINISHED("finished"),
        /** An operator has declared it paid elsewhere, or abandoned. */
        CLOSED("closed");

        private final String stored;

        Period(String stored) {
            this.stored = stored;
        }

        @Override
        public String stored() {
            return stored;
        }
    }

    public enum Part implements RowState {
        WORKING("working"),
        /** Its output commits apart from its position. */
        WROTE_APART("loose"),
        /** A chunk committed a part of its work, and then failed. */
        TORN("torn"),
        /** It ended, but its last chunk could not compare all of the basis: in another process, or on MySQL. */
        ENDED("ended"),
        /** It ended, and its last chunk compared the basis. */
        DONE("done");

        private final String stored;

        Part(String stored) {
            this.stored = stored;
        }

        @Override
        public String stored() {
            return stored;
        }
    }
}
