import java.util.Map;
import leasehold.Leasehold;

/** Sends one command for each subject: Producer cleanup.request file-1 file-2 */
public final class Producer {
    public static void main(String[] words) {
        if (words.length < 2 || !words[0].contains(".")) {
            System.err.println("usage: Producer KIND.COMMAND SUBJECT ...");
            System.exit(64);
        }
        String[] type = words[0].split("\\.", 2);
        try (var client = Leasehold.builder().build()) {
            for (int i = 1; i < words.length; i++) {
                System.out.println(words[i] + " " + client.send(type[0], type[1], words[i], Map.of()));
            }
        }
    }
}
