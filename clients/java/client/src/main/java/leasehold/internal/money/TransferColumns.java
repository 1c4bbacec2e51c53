package leasehold.internal.money;

import java.util.Map;

/** Written by tools/findings/generate.py from coordinator/cli/appdb/queries/. Do not edit. */
interface TransferColumns {
    Map<String, String> BY_TABLE = Map.of(
            "leasehold_due", "run varchar(300), seal varchar(64), payee varchar(200), amount varchar(50) NOT "
                    + "NULL, PRIMARY KEY (run, seal, payee)",
            "leasehold_transfer", "run varchar(300), payee varchar(200), state varchar(10) NOT NULL, amount "
                    + "varchar(50) NOT NULL, fence bigint NOT NULL, key_number int NOT NULL, sends int "
                    + "NOT NULL, failures int NOT NULL, receipt varchar(500), detail varchar(1000), "
                    + "resolved_by varchar(1000), generation bigint NOT NULL DEFAULT 0, currency "
                    + "varchar(12), payment int NOT NULL DEFAULT 1, keyed_at bigint, verdict "
                    + "varchar(14), noticed int NOT NULL DEFAULT 0, PRIMARY KEY (run, payee)",
            "leasehold_return", "run varchar(300), payee varchar(200), payment int, receipt varchar(200), reason "
                    + "varchar(1000) NOT NULL, noticed_by varchar(1000), sequel varchar(10), PRIMARY "
                    + "KEY (run, payee, payment, receipt)");
}
