package leasehold;

import java.sql.Connection;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.sql.DataSource;
import leasehold.internal.files.AliasCache;
import leasehold.internal.files.DeleterContext;
import leasehold.internal.files.EarlyRestore;
import leasehold.internal.files.OutageDetector;
import leasehold.internal.files.OutboxDatabase;
import leasehold.internal.files.PurgeSearch;
import leasehold.internal.files.Quarantine;
import leasehold.internal.files.References;
import leasehold.internal.files.StoreCheck;
import leasehold.internal.files.StoreOwners;
import leasehold.internal.link.Link;
import leasehold.internal.text.Reason;

/** The state that a Deleter's threads share from one batch to the next. */
final class DeleterEngine {
    final DeleterOptions options;
    /** Every store has one, because files may remain there after the quarantine was switched off. */
    final Quarantine quarantine;
    final OutageDetector outages = new OutageDetector();
    final EarlyRestore earlyRestore = new EarlyRestore();
    final AtomicBoolean hasLoggedLostFile = new AtomicBoolean();
    /** It is null without a quarantine. */
    final PurgeSearch purgeSearch;
    final StoreOwners owners;
    private final StoreCheck storeCheck;
    private final AliasCache aliasCache;

    DeleterEngine(DeleterOptions options) {
        this.options = options;
        quarantine = new Quarantine(options.store);
        storeCheck = new StoreCheck(quarantine, options.hasQuarantine());
        owners = new StoreOwners(quarantine, options.hasQuarantine());
        purgeSearch = options.hasQuarantine() ? new PurgeSearch(options.quarantine) : null;
        aliasCache = new AliasCache(options.quarantine);
    }

    DeleterContext context(Leasehold client, String kind) {
        options.requireStore();
        var database = new OutboxDatabase(kind, client.outbox(kind), work -> inTransaction(client, null, work));
        return new DeleterContext(database, references(), quarantine, options.hasQuarantine());
    }

    /** Returns the context for a batch, which reuses a recent survey of the aliases. */
    DeleterContext batchContext(Leasehold client, String kind, List<String> keys) throws Exception {
        DeleterContext context = context(client, kind);
        if (client.backend.isInProcess()) { // In the test kit, a week passes at once.
            context.useAliases(context.survey());
        } else {
            context.useAliases(aliasCache.recent(context::survey, context.earliestSurvey(keys)));
        }
        return context;
    }

    /** Logs and returns what is wrong with the store, or returns null. */
    String checkStore(Leasehold client, String kind, List<String> dueKeys) throws Exception {
        if (options.store == null || client.backend.isInProcess()) {
            return null;
        }
        DeleterContext context = context(client, kind);
        String fault = storeCheck.fault(dueKeys, context);
        if (fault == null && !owners.isConfirmed()) {
            fault = owners.fault(context.applicant(client.backend.installation()), storeCheck.hasPassed());
        }
        if (fault != null) {
            Link.LOG.error("{}: {}", kind, fault);
        }
        return fault;
    }

    /** Returns the context for a command that changes the store, unless the store belongs to another database. */
    DeleterContext ownersContext(Leasehold client, String kind) throws Exception {
        DeleterContext context = context(client, kind);
        if (!client.backend.isInProcess()) {
            String fault = owners.fault(context.applicant(null), false);
            if (fault != null) {
                throw Reason.parse(fault).toException();
            }
        }
        return context;
    }

    /** If the lease is not null, the transaction commits only while the lease is held. */
    void inTransaction(Leasehold client, Item lease, Handler<Connection, Exception> work) throws Exception {
        client.application.transactionsOf(databaseOf(client)).run(lease, open -> {
            work.handle(open.connection());
            open.flush();
        }, client.backend.isInTestTransaction());
    }

    private References references() {
        FileColumns declared = options.declared;
        return new References(options.inUse, declared.columns, declared.scope, declared::namedInCode);
    }

    private DataSource databaseOf(Leasehold client) {
        if (options.database != null) {
            return options.database;
        }
        DataSource source = client.database != null ? client.database : client.application.defaultDatabase();
        if (source == null) {
            throw new IllegalStateException("a Deleter needs the database of the outbox: call database(dataSource)");
        }
        return source;
    }
}
