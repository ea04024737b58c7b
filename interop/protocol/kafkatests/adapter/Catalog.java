package adapter;

import java.io.IOException;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import net.bytebuddy.jar.asm.ClassReader;
import net.bytebuddy.jar.asm.ClassVisitor;
import net.bytebuddy.jar.asm.MethodVisitor;
import net.bytebuddy.jar.asm.Opcodes;

/** Finds the test classes that start a cluster, without loading them. */
final class Catalog {
    private static final Map<String, Type> TYPES = new HashMap<>();

    private record Type(String parent, boolean concrete, boolean cluster, boolean jaas, Set<String> methods) {}

    /** The names of the methods of each class, including inherited ones. */
    static Map<String, Set<String>> clusterTests(List<String> places) throws IOException {
        Set<String> names = new TreeSet<>();
        for (String place : places) {
            Path path = Path.of(place);
            Path root = Files.isDirectory(path) ? path : FileSystems.newFileSystem(path).getPath("/");
            try (Stream<Path> files = Files.walk(root)) {
                for (Path file : files.filter(f -> f.toString().matches("[^$]*\\.class")).toList()) {
                    names.add(read(Files.readAllBytes(file)));
                }
            }
        }
        Map<String, Set<String>> tests = new LinkedHashMap<>();
        for (String name : names) {
            if (name.endsWith("ClientOAuthIntegrationTest")) continue; // needs a mock OAuth server that pom.xml leaves out
            if (!name.endsWith("Test") || !TYPES.get(name).concrete || lineage(name).noneMatch(Type::cluster)) continue;
            tests.put(name, new TreeSet<>(lineage(name).flatMap(type -> type.methods.stream()).toList()));
        }
        return tests;
    }

    static boolean usesJaas(String name) {
        return lineage(name).anyMatch(Type::jaas);
    }

    private static Stream<Type> lineage(String name) {
        return Stream.iterate(TYPES.get(name), type -> type != null, type -> TYPES.get(type.parent));
    }

    private static String read(byte[] bytes) {
        String text = new String(bytes, StandardCharsets.ISO_8859_1);
        ClassReader reader = new ClassReader(bytes);
        Set<String> methods = new TreeSet<>();
        reader.accept(new ClassVisitor(Opcodes.ASM9) {
            @Override
            public MethodVisitor visitMethod(int access, String name, String type, String signature, String[] thrown) {
                if (!name.contains("$") && !name.contains("<")) methods.add(name);
                return null;
            }
        }, ClassReader.SKIP_CODE);
        boolean cluster = Stream.of("common/test/api/ClusterTe", "common/test/KafkaClusterTestKit",
            "kafka/server/QuorumTestHarness", "utils/EmbeddedKafkaCluster").anyMatch(text::contains);
        String name = reader.getClassName().replace('/', '.');
        TYPES.put(name, new Type(reader.getSuperName().replace('/', '.'), !Modifier.isAbstract(reader.getAccess()),
            cluster, text.contains("kafka/api/SaslSetup"), methods));
        return name;
    }
}
