package mutation;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.InsnList;
import org.objectweb.asm.tree.JumpInsnNode;
import org.objectweb.asm.tree.LdcInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;

/**
 * A conditional jump that is always taken, as PIT has listed it.
 *
 * @param method the method's name and descriptor
 * @param positions the jump's places among the instructions, from 1. A jump in a finally block has several
 */
record Mutant(int number, String className, String method, List<Integer> positions) {
    /** Each line has the class, the method and the positions. */
    static List<Mutant> readAll(Path file) throws IOException {
        List<Mutant> mutants = new ArrayList<>();
        for (String line : Files.readAllLines(file)) {
            String[] words = line.split(" ");
            List<Integer> positions = Stream.of(words).skip(2).map(Integer::valueOf).toList();
            mutants.add(new Mutant(mutants.size(), words[0], words[1], positions));
        }
        return mutants;
    }

    /** Writes copies of the classes that have all of these mutants, each behind the {@link MutantSwitch}. */
    static void writeClasses(List<Mutant> mutants, Path folder) throws IOException {
        for (var ofClass : mutants.stream().collect(Collectors.groupingBy(Mutant::className)).entrySet()) {
            String file = ofClass.getKey().replace('.', '/') + ".class";
            var type = new ClassNode();
            try (InputStream original = ClassLoader.getSystemResourceAsStream(file)) {
                new ClassReader(original).accept(type, ClassReader.EXPAND_FRAMES);
            }
            type.methods.forEach(method -> addSwitches(method, ofClass.getValue()));
            var writer = new ClassWriter(ClassWriter.COMPUTE_MAXS);
            type.accept(writer);
            Files.createDirectories(folder.resolve(file).getParent());
            Files.write(folder.resolve(file), writer.toByteArray());
        }
    }

    /** All jumps are found first, because each switch moves the instructions after it. */
    private static void addSwitches(MethodNode method, List<Mutant> ofClass) {
        Map<JumpInsnNode, Mutant> jumps = new HashMap<>();
        for (Mutant mutant : ofClass) {
            if (mutant.method.equals(method.name + method.desc)) {
                for (int position : mutant.positions) {
                    jumps.put((JumpInsnNode) method.instructions.get(position - 1), mutant);
                }
            }
        }
        jumps.forEach((jump, mutant) -> method.instructions.insert(jump, mutant.switchAfter(jump)));
    }

    /** Where the original has not jumped, the mutant does. */
    private InsnList switchAfter(JumpInsnNode jump) {
        var code = new InsnList();
        code.add(new LdcInsnNode(number));
        code.add(new MethodInsnNode(Opcodes.INVOKESTATIC, "mutation/MutantSwitch", "isOn", "(I)Z"));
        code.add(new JumpInsnNode(Opcodes.IFNE, jump.label));
        return code;
    }
}
