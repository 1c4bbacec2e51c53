import io.debezium.connector.mysql.antlr.MySqlAntlrDdlParser;
import io.debezium.function.Predicates;
import io.debezium.relational.Tables;
import io.debezium.relational.history.SchemaHistory;
import io.debezium.text.MultipleParsingExceptions;
import io.debezium.text.ParsingException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/** Prints the first line of each statement of a file that Debezium cannot parse. A NUL separates the statements. */
public final class Parse {
    private Parse() {
    }

    public static void main(String[] arguments) throws IOException {
        var parser = new MySqlAntlrDdlParser();
        var tables = new Tables();
        parser.setCurrentSchema("shop");
        // The connector does not parse what its default filter matches. In later versions, that is every routine.
        Predicate<String> isSkipped = Predicates.includes(SchemaHistory.DDL_FILTER.defaultValueAsString(),
                Pattern.CASE_INSENSITIVE | Pattern.DOTALL);
        for (String statement : Files.readString(Path.of(arguments[0])).split("\0")) {
            if (isSkipped.test(statement)) {
                continue;
            }
            try {
                parser.parse(statement, tables);
            } catch (ParsingException | MultipleParsingExceptions error) {
                System.out.println(statement.lines().findFirst().orElseThrow());
            }
        }
    }
}
