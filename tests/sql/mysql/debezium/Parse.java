import io.debezium.connector.mysql.antlr.MySqlAntlrDdlParser;
import io.debezium.relational.Tables;
import io.debezium.text.MultipleParsingExceptions;
import io.debezium.text.ParsingException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Prints the first line of each statement of a file that Debezium cannot parse. A NUL separates the statements. */
public final class Parse {
    private Parse() {
    }

    public static void main(String[] arguments) throws IOException {
        var parser = new MySqlAntlrDdlParser();
        var tables = new Tables();
        parser.setCurrentSchema("shop");
        for (String statement : Files.readString(Path.of(arguments[0])).split("\0")) {
            try {
                parser.parse(statement, tables);
            } catch (ParsingException | MultipleParsingExceptions error) {
                System.out.println(statement.lines().findFirst().orElseThrow());
            }
        }
    }
}
