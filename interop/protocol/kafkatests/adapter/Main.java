package adapter;

import java.io.FileOutputStream;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs Kafka's tests that start a cluster, several classes at the same time. */
public final class Main {
    private static final String TOOLS = "org.apache.kafka.tools.";
    /** Classes that have not begun. Its lock also guards BUSY. */
    private static final List<String> WAITING = new ArrayList<>();
    /** The resources of the classes that are running. */
    private static final Set<String> BUSY = new HashSet<>();

    /** The arguments are the jars or folders with tests. The exit code is 0 if all tests have a result. */
    public static void main(String[] arguments) throws Exception {
        var output = new PrintStream(new FileOutputStream(Options.OUT.resolve("output.log").toFile()), true);
        System.setOut(output);
        System.setErr(output);
        Hooks.install(Options.KLAMM != null);
        Selection.load();
        var catalog = Catalog.clusterTests(List.of(arguments));
        catalog.forEach((type, methods) -> {
            if (methods.stream().anyMatch(method -> Selection.includes(type, method))) WAITING.add(type);
        });
        // The workers should end together. So the tests of tools, which run one at a time, begin first, then large classes.
        WAITING.sort(Comparator.comparing((String type) -> !type.startsWith(TOOLS)).thenComparing(type ->
            -catalog.get(type).stream().filter(method -> method.startsWith("test") && Selection.includes(type, method)).count()));
        Runtime.getRuntime().addShutdownHook(new Thread(() ->
            ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly)));

        List<Thread> workers = new ArrayList<>();
        for (int i = 0; i < Options.JOBS; i++) {
            workers.add(new Thread(Main::work, "worker-" + i));
            workers.get(i).start();
        }
        while (workers.stream().anyMatch(Thread::isAlive)) {
            Thread.sleep(1000);
            Results.RUNNING.forEach(Main::stopIfTimedOut);
        }
        System.exit(WAITING.isEmpty() && BUSY.isEmpty() ? 0 : 1);
    }

    private static void stopIfTimedOut(TestRun run) {
        if (System.currentTimeMillis() - run.started < Options.TEST_MS_MAX) return;
        run.timedOut = true;
        run.killNodes();
        run.thread.interrupt();
    }

    private static void work() {
        var launcher = LauncherFactory.create(LauncherConfig.builder()
            .enablePostDiscoveryFilterAutoRegistration(false).addTestExecutionListeners(new Results()).build());
        for (String type = next(null); type != null; type = next(type)) {
            try {
                launcher.execute(LauncherDiscoveryRequestBuilder.request()
                    .selectors(DiscoverySelectors.selectClass(type))
                    .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
                    .configurationParameter("junit.jupiter.params.displayname.default", "{argumentsWithNames}")
                    .build());
            } catch (RuntimeException | LinkageError e) {
                Results.write(Results.Verdict.FAILED, Selection.nameOfClass(type), 0, "adapter: " + Results.describe(e), "");
            }
            Thread.interrupted(); // clears the interrupt of a timeout
        }
    }

    /** The next class whose resource is free, or null. The worker that holds a resource runs the classes that wait for it. */
    private static String next(String finished) {
        synchronized (WAITING) {
            if (finished != null) BUSY.remove(resource(finished));
            Optional<String> type = WAITING.stream().filter(name -> !BUSY.contains(resource(name))).findFirst();
            type.ifPresent(name -> {
                WAITING.remove(name);
                BUSY.add(resource(name));
            });
            return type.orElse(null);
        }
    }

    /** The global state of the JVM that a class needs for itself. */
    private static String resource(String type) {
        if (type.startsWith(TOOLS)) return "standard output";
        return Catalog.usesJaas(type) ? "JAAS" : type;
    }
}
