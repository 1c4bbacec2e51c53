package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import leasehold.internal.link.Command;
import leasehold.internal.link.Transport;
import leasehold.internal.link.Wire;

/** Records what a client sends to the kit, and lets a test add to the answers what only a real coordinator knows. */
final class Traffic {
    volatile Consumer<ObjectNode> editAnswer = answer -> { };
    private final List<Command> commands = new CopyOnWriteArrayList<>();

    /** Returns the data of each command with that verb, in order. */
    List<JsonNode> sent(String verb) {
        return commands.stream().filter(command -> command.type.endsWith("." + verb)).map(Traffic::dataOf).toList();
    }

    JsonNode last(String verb) {
        List<JsonNode> all = sent(verb);
        return all.get(all.size() - 1);
    }

    /** Returns the reason of each report with that code. */
    List<String> reported(String code) {
        return sent("report").stream().filter(data -> data.path("code").asText().equals(code))
                .map(data -> data.path("reason").asText()).toList();
    }

    Object observe(Transport.Channel channel) {
        Class<?> type = Transport.Channel.class;
        return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (self, method, arguments) -> {
            if (method.getName().equals("send")) {
                commands.add((Command) arguments[0]);
            }
            Object result = method.invoke(channel, arguments);
            if (result instanceof List<?> answers) {
                answers.forEach(answer -> editAnswer.accept((ObjectNode) answer));
            }
            return result;
        });
    }

    private static JsonNode dataOf(Command command) {
        try {
            return Wire.JSON.readTree(command.data);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
