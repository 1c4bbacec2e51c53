package leasehold;

import java.nio.file.Path;
import java.sql.SQLException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Gives each test a site of its own. */
abstract class FileFixture {
    FileSite site;

    @BeforeEach
    void open(@TempDir Path folders) throws Exception {
        site = new FileSite(folders);
    }

    @AfterEach
    void close() throws SQLException {
        site.close();
    }
}
