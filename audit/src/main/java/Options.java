import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;

/** What the command line, and the environment behind it, ask for. */
final class Options {
    static final String HELP = """
            usage: lease-audit [options]

            Checks Leasehold's inputs, journal and outputs against the invariants I1-I11, and reports the first counterexample to each by
            journal number. It is read-only and can run alongside coordinators. It shares no code with them: it uses Kafka's Java client
            and pgjdbc.

              lease-audit --brokers kafka:9092 --database 'host=db dbname=lease user=auditor'
              lease-audit --file-server 'host=files dbname=files user=auditor' --root /srv/files -o json > audit.json

            exit codes: 0 no invariant is broken, 1 one is, 2 the audit could not run (see standard error), 64 wrong usage

            SOURCES
              --brokers LIST            host:port[,host:port...]                                    (LEASE_BROKERS)
              --database CONNINFO       the coordinator's database; key=value pairs or postgresql://   (LEASE_DATABASE)
              --topic-prefix TEXT       prefix of every topic name                                   (LEASE_TOPIC_PREFIX)
              -X NAME=VALUE             a property of Kafka's Java client, for example security.protocol=SSL; may be repeated
              --kafka-config FILE       a file of such properties
              --gate CONNINFO           a database with the SQL gate (lease_gate); may be repeated. The coordinator's own is checked if it has one
              --file-server CONNINFO    a database with the file server's tables (fileserver), and its gate
              --root DIR                the file server's disk; with --file-server
              --token-key-file FILE     the coordinators' token key; may be repeated (current, previous)  (LEASE_TOKEN_KEY_FILE, LEASE_TOKEN_KEY)
              --text FILE               a log or other text file to search for leaked tokens; may be repeated
              --schema NAME             another schema whose readable tables are searched for leaked tokens; may be repeated

            OPTIONS
              --memory SIZE             memory limit, such as 2g; default 512m, at least 128m. The audit does not start if less is available
              --temp DIR                directory for temporary sort files, about 2 KB per message (default: /tmp)
              --wait SECONDS            how long to wait for a stalled relay; default 10. Outputs are then checked up to its position
              -o table|json             output format
              --quiet                   no progress on standard error
              --help, --version

            THE CUT. One database snapshot fixes the journal head H, the consumed offsets and the table contents. Inputs are checked up to those
            offsets. The audit then waits for the relay to publish H, notes the end offsets of the output topics, and checks them up to H or the
            relay's position. Later activity is ignored. Inputs, journal rows, records and tokens that retention has removed are counted as left
            out, as are results for messages of a topic that has since been recreated. An invariant with nothing to check is `not judged`. Times
            come from the coordinator's database.

            INVARIANTS
              I1   fences rise across the grants of a lease, and of every resource named by messages, queued starts and items. Fences and claims
                   match one to one, in the journal and on lease.grants, including history lost in a failover
              I2   a lease or resource is granted only after its previous grant has ended in the journal. Renewals, steps and covers precede the
                   expiry reported to the holder, and no lease expires before it. The tables match the journal for leases and for the fences of
                   unguarded resources; there a live lease holds as many resources as it reports, even if their names are no longer known.
                   No grant since a kind's max_held was last changed exceeds it. (Database times between journal rows cannot be checked.)
              I3   every holder command that changed state, including each entry of a multi-item command, named the last grant's holder, fence,
                   claim and token (read from lease.grants or derived from the key). A late finish preceded any other grant of its resources. A
                   stored lease matches its last grant and step, and every change to it has a journal row
              I4   each consumed message has one result or dead letter that names it. A dead letter is the message byte for byte, and a multi-item
                   result covers each item. No consumed offset exceeds its partition's end. The journal has no gaps except jumps. lease.results,
                   lease.grants and lease.dead-letters have each of their journal rows once and nothing else; lease.state has the newest for each
                   lease. Records and their duplicates match their rows. A source and id have one effect within the current
                   lease.settings.dedup_window: if that was raised, trust a finding only if its first number was decided afterward. (History lost
                   in a restore is identified by its jump and skipped; records lost with a Kafka cluster, by the rebuild of lease.state.) A promised
                   rerun begins when its item finishes or dies
              I5   in each partition of lease.results, grants and dead letters, numbers rise except for duplicates. Each record is in its key's
                   partition, allowing for partitions added since
              I6   an input partition's offsets never decrease along the journal. The stored next offset is above every decided one, and is no
                   lower when the audit ends
              I7   every edit of a guarded row that the guard recorded (lease.admitted_edits, and what finished runs were told) was made while its lease
                   did not live, or under an operator's exception; but for edits at times that the clock, set back, went through twice. (An edit that no
                   guard saw leaves nothing to read: lease.guard_findings tells where a guard is not whole.)
              I8   work in progress without an expiry neither expired nor was granted before an operator resolved it. Any expiry of work without a
                   grant came from an operator or the imported table
              I9   no effect recorded by a gate is above its highest fence or belongs to two claims. Fences never decrease in a file's lifecycle,
                   a file is settled once, and account usage equals the file sizes. On disk, a file was moved only under a fence that began its
                   cleanup, and a settled file whose worker finished the item is gone. (In-process gates cannot be checked.)
              I10  no journal row changes an ended lease, except to retry it, begin a new generation, or reuse its name after the current
                   lease.kinds.keep_final: if that was raised, trust a finding only if the lease ended afterward. The table matches the journal
              I11  no token, read from lease.grants or derived from the key and a journal claim, appears as 64 digits in lease.results,
                   lease.state, a text column of the journal view, a readable table in the schemas lease, lease_gate and fileserver,
                   pg_stat_activity, or a --text file

            ACCESS. Database: a login with the role lease_reader. Brokers: READ and DESCRIBE on the inputs, lease.results, lease.grants, lease.state
            and lease.dead-letters; no group. Gate and file server: SELECT on their tables (the roles lease_gate_user, fileserver_user). The inputs,
            lease.grants and dead letters contain tokens, as do the temporary files, which only their owner can read.
            """;

    String brokers = System.getenv("LEASE_BROKERS");
    String database = System.getenv("LEASE_DATABASE");
    String prefix = System.getenv().getOrDefault("LEASE_TOPIC_PREFIX", "");
    final Properties kafka = new Properties();
    final List<String> gates = new ArrayList<>();
    final List<Path> texts = new ArrayList<>();
    final List<String> schemas = new ArrayList<>();
    final Tokens tokens = new Tokens();
    String fileServer;
    Path root;
    Path temp = Path.of(System.getProperty("java.io.tmpdir"));
    long waitMs = 10_000;
    boolean isJson, isQuiet;

    /** Wrong usage: exit code 64. */
    static final class Usage extends Exception {
        private static final long serialVersionUID = 1;

        Usage(String what) {
            super(what);
        }
    }

    static Options of(String[] words) throws Usage, Unusable {
        Options options = new Options();
        try {
            options.parse(words);
            options.keysOfEnvironment(List.of(words).contains("--token-key-file"));
        } catch (IOException | GeneralSecurityException problem) {
            throw new Unusable(problem.toString());
        }
        if (options.brokers == null || options.database == null) {
            throw new Usage("--brokers and --database are required");
        }
        if (options.root != null && options.fileServer == null) {
            throw new Usage("--root needs --file-server");
        }
        options.kafka.putIfAbsent("bootstrap.servers", options.brokers);
        return options;
    }

    private void parse(String[] words) throws Usage, IOException, GeneralSecurityException {
        for (int i = 0; i < words.length; i++) {
            String word = words[i], value = null;
            int equals = word.indexOf('=');
            if (word.startsWith("--") && equals > 0) {
                value = word.substring(equals + 1);
                word = word.substring(0, equals);
            }
            if (word.equals("--quiet")) {
                isQuiet = true;
                continue;
            }
            if (value == null) {
                if (++i == words.length) {
                    throw new Usage(word + " needs a value, or is an unknown option");
                }
                value = words[i];
            }
            take(word, value.startsWith("LEASE_AUDIT_VALUE_") ? System.getenv().getOrDefault(value, value) : value); // see the launcher
        }
    }

    private void take(String word, String value) throws Usage, IOException, GeneralSecurityException {
        switch (word) {
            case "--brokers" -> brokers = value;
            case "--database" -> database = value;
            case "--topic-prefix" -> prefix = value;
            case "--gate" -> gates.add(value);
            case "--file-server" -> fileServer = value;
            case "--root" -> root = Path.of(value);
            case "--token-key-file" -> addKey(Files.readAllBytes(Path.of(value)));
            case "--text" -> texts.add(Path.of(value));
            case "--schema" -> schemas.add(value);
            case "--temp" -> temp = Path.of(value);
            case "--memory" -> { } // the launcher's: it is given to the machine that runs this
            case "--wait" -> waitMs = (long) (Double.parseDouble(value) * 1000);
            case "--kafka-config" -> {
                try (java.io.InputStream in = Files.newInputStream(Path.of(value))) {
                    kafka.load(in);
                }
            }
            case "-X" -> {
                String[] pair = value.split("=", 2);
                if (pair.length < 2) {
                    throw new Usage("-X takes NAME=VALUE");
                }
                kafka.put(pair[0], pair[1]);
            }
            case "-o" -> {
                if (!value.equals("table") && !value.equals("json")) {
                    throw new Usage("-o takes table or json");
                }
                isJson = value.equals("json");
            }
            default -> throw new Usage("unknown option " + word);
        }
    }

    /** As the coordinator reads a key: without the newline at the end of its file, and with and without a byte order mark. */
    private void addKey(byte[] bytes) throws GeneralSecurityException {
        int size = bytes.length;
        while (size > 0 && (bytes[size - 1] == '\n' || bytes[size - 1] == '\r')) {
            size--;
        }
        byte[] mark = {(byte) 0xEF, (byte) 0xBB, (byte) 0xBF};
        int start = size > mark.length && java.util.Arrays.equals(bytes, 0, mark.length, mark, 0, mark.length) ? mark.length : 0;
        byte[] key = java.util.Arrays.copyOfRange(bytes, start, size);
        tokens.addKey(key);
        tokens.addKey(java.nio.ByteBuffer.allocate(mark.length + key.length).put(mark).put(key).array());
    }

    private void keysOfEnvironment(boolean isGiven) throws IOException, GeneralSecurityException {
        String key = System.getenv("LEASE_TOKEN_KEY"), file = System.getenv("LEASE_TOKEN_KEY_FILE");
        if (!isGiven && file != null) {
            addKey(Files.readAllBytes(Path.of(file)));
        } else if (!isGiven && key != null) {
            addKey(key.getBytes(java.nio.charset.StandardCharsets.UTF_8));
        }
    }
}
